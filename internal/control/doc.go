// Package control is the conversation of a client with its cluster: which overrides
// there are for it, and what it reports.
//
// It never uses the application's connections. A [Control] opens small kgo clients of
// its own for one [Control.Visit], made from the application's options, and closes them:
//
//	Find       the topics if an operator has set them up, else the RPCs, else nothing
//	Overrides  what is set for the client's user and client id
//	Report     what the client tells of itself
//
// Overrides and Report may run at the same time, and neither waits for the other. Only one call
// of each may run for a Control. topics.go and rpc.go are the two ways to do them. What is known
// of the cluster stays in the Control between visits, so that one connection is enough to
// report, and one to look for overrides.
//
// Nothing is known for ever. Each connection tells the user. Find asks the cluster again after
// an error, when the [Identity] has changed, and once an hour.
package control
