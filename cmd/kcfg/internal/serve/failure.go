package serve

import (
	"slices"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

// failureView is a failure together with the facts that its advice depends on.
type failureView struct {
	fleet.Failure

	Shortages fleet.Shortages
}

// failureBanner is one cause, with the overrides and the applications that are failing because of it.
type failureBanner struct {
	failureView

	Overrides    []*overrideView
	Applications []failingApplication
}

// failingApplication is one application's part of a failureBanner. Topic names are self-reported, so operators
// need to see who named them.
type failingApplication struct {
	*fleet.Application

	Failure fleet.Failure
}

// failureBanners returns a banner for each cause for which overrides are failing.
func (m *model) failureBanners() (banners []failureBanner) {
	var failures []fleet.Failure
	for i := range m.Overrides {
		for _, f := range m.Overrides[i].Failures {
			failures = append(failures, f.Failure)
		}
	}
	for _, f := range fleet.MergeFailures(failures) {
		banner := failureBanner{failureView: failureView{f, m.shortages}}
		for i := range m.Overrides {
			if o := &m.Overrides[i]; slices.ContainsFunc(o.Failures, func(v failureView) bool { return f.SameCause(v.Failure) }) {
				banner.Overrides = append(banner.Overrides, o)
			}
		}
		banners = append(banners, banner)
	}
	for _, a := range m.Applications {
		if !a.IsFailing() {
			continue
		}
		for _, f := range fleet.FailuresOf(a.Members) {
			if i := slices.IndexFunc(banners, func(b failureBanner) bool { return b.SameCause(f) }); i >= 0 {
				banners[i].Applications = append(banners[i].Applications, failingApplication{a, f})
			}
		}
	}
	return banners
}
