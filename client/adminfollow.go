package client

import (
	"context"
	"errors"
	"fmt"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// Follower reads reports and overrides again and again, and each time only what is new. It
// is for one goroutine.
type Follower struct{ c *control.Visit }

// Follow returns a Follower. It reads over the topics. Close it in the end.
func (a *Admin) Follow() *Follower { return &Follower{a.visit()} }

// Read returns the reports and overrides as they are now. With an error it returns what it
// could read; that there is no topic of overrides is none. Its connections stay open until an error or Close.
func (f *Follower) Read(ctx context.Context) (r Reports, o Overrides, err error) {
	all, skipped, err := f.c.AllReports(ctx)
	r = Reports{live(all, f.c.Now()), skipped}
	l, err2 := f.c.ReadLog(ctx)
	o = overridesOf(l, f.c.Now())
	if none, ok := errors.AsType[*cfgerrors.NotSetUpError](err2); ok && none.Missing && err == nil {
		err2 = nil // kcfg setup --reports-only
	}
	if err = errors.Join(err, err2); err != nil {
		f.c.CloseConns()
		return r, o, fmt.Errorf("client: Follower: %w", err)
	}
	return r, o, nil
}

// Close closes the connections.
func (f *Follower) Close() { f.c.CloseConns() }
