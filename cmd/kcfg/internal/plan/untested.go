package plan

import (
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// untestedCodecs is true for each trial that changes the codec of live clients, although no broker has read that codec from
// any of them.
type untestedCodecs map[dynconfig.Target]bool

// add counts a client if its trial changes its codec. Other clients are no evidence either way: one that has the codec in its
// code does not watch its batches.
func (u untestedCodecs) add(c trialClient, before index, now time.Time) {
	trial := c.promotion.Target()
	if untestedSoFar, seen := u[trial]; (untestedSoFar || !seen) && c.switchesCodec(before, now) {
		u[trial] = !c.mayHaveTestedCodec()
	}
}

// switchesCodec reports whether the client is live, and its trial gives it a codec that is neither its permanent nor its
// configured codec. The comparison ignores all trials, because a trial of the same codec for its user is as unproven.
func (c trialClient) switchesCodec(before index, now time.Time) bool {
	if c.promotion.Key != dynconfig.CompressionType || c.report.Silent || c.tried.State != pushconfig.Applied || c.tried.InForce == c.tried.Own {
		return false
	}
	// The prediction knows neither brokers that are too old for the codec, nor the override for a withheld client ID.
	if s := liveState(c.report, c.promotion); s != nil {
		isMasked := s.Entity == "client-id" && !comesFrom(s, c.promotion.Entity)
		if isMasked || s.Value == c.tried.Value && s.State == pushconfig.NotApplicable {
			return false
		}
	}
	permanent := before.targeting(c.report)
	for i := range permanent {
		permanent[i].Trial = nil
	}
	return c.valueWith(permanent, now) != c.tried.InForce
}

// mayHaveTestedCodec reports whether a broker has read the trial's codec from the client, or the client cannot tell.
// Clients with acks=0 and those of earlier releases never give the reason, and must not block every promotion.
func (c trialClient) mayHaveTestedCodec() bool {
	s := liveState(c.report, c.promotion)
	return runsTrial(c.report, c.promotion) && s.State == pushconfig.Applied && s.Reason != control.UntestedReason
}
