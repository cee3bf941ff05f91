package control

import "context"

// ForgetTruncated makes the next read of the overrides start over if records that were already
// read have been deleted. A reader at the end of the topic gets no error when it is emptied.
func (v *Session) ForgetTruncated(ctx context.Context) error {
	t := v.found.overrides
	if v.failed || t == nil || len(v.log.history) == 0 {
		return nil
	}
	leader, err := v.leader(t, 0)
	if err != nil {
		return v.check(err)
	}
	start, err := offsetAt(ctx, leader, t, 0, earliest)
	if err == nil && start > v.log.history[0].ID {
		v.log = overridesLog{}
	}
	return v.check(err)
}
