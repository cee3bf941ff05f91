package serve

import (
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// removeCommand returns the command that removes an override, or only its trial if it also has a permanent value. It
// never has --force: the command checks the guards itself, and names any that objects. There is no command for a
// withheld name.
func (t *team) removeCommand(o dynconfig.Override) string {
	if withholdTarget(new(o.Entity.User()), fleet.ClientIDOf(o.Entity)) {
		return ""
	}
	action := output.ChangeFlag(o.Key, nil)
	if o.Trial != nil {
		action = output.ChangeFlag(o.Key, o.Standing)
	}
	if id, hasID := o.Entity.ClientID(); hasID {
		action = output.Flag("client-id", id) + " " + action
	}
	return output.Command(t.prefix, "alter", output.Flag("user", o.Entity.User()), action)
}

// removeRefusedCommand returns the removeCommand for the stored override that a client refuses, or else "".
func (t *team) removeRefusedCommand(k *fleet.KeyState) string {
	if k.State != pushconfig.Refused {
		return ""
	}
	for _, o := range t.overrides.All {
		if o.Entity == k.Source && o.Key == k.Key {
			return t.removeCommand(o)
		}
	}
	return ""
}
