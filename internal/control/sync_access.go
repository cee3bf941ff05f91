package control

// Access says whether a client can get overrides from its cluster.
type Access uint8

// The values of Access.
const (
	MayHaveOverrides Access = iota // the cluster offers them, or no broker has answered yet
	NoOverrides                    // the cluster is not set up, or only takes reports
	OverridesDenied                // the user may describe the reports topic, but not the overrides topic
)

// Access returns what the last successful discovery has found.
func (c *Control) Access() Access {
	switch r := c.lastRoute.Load(); {
	case r.discoveredAt.IsZero() || r.overrides != nil || r.transport() == RPC && r.hasDescribe:
		return MayHaveOverrides
	case r.transport() == Topics && r.overridesDenied:
		return OverridesDenied
	}
	return NoOverrides
}
