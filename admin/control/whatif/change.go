// Package whatif finds out what an operator's change would do, before it is committed.
//
// checks.go lists the checks. Most route the same sample requests before and after the change, which sampler.go
// provides, and are predicates on these pairs.
package whatif

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// A Kind is a kind of change that has checks. The zero value has none.
type Kind int

const (
	Settings     Kind = iota + 1 // config apply, set and revert, and the console's settings
	AddWorker                    // workers add
	Withdrawal                   // the drain or hold of a worker
	RolloutStart                 // rollout start
	RolloutStep                  // rollout pause, resume, promote and finish
	SetLive                      // rollout set-live
	RollStart                    // the start of a rolling deployment that moves workers, or its dry run
	Finalize                     // upgrade finalize
)

// A Change is what an operator asks for, resolved to commands. It is not safe for concurrent use, and its
// commands must not change after a method has been called.
type Change struct {
	Kind     Kind
	Before   *fsm.State
	Commands []fsm.Command
	Health   Health

	Force, DryRun bool
	IsRevert      bool // the settings come from the history, not from a file

	Keep    int      // the workers that a Withdrawal must leave to each application
	Without []string // the workers that count as drained for Keep

	Workers   []config.Worker          // the static workers, as the operator has written them
	Listeners []config.TrafficListener // of this replica

	after     *fsm.State
	rejection error

	// The results that several checks need.
	impact   lazy[[]string]
	sites    lazy[siteImpact]
	newHosts lazy[[]finding]
	access   lazy[accessChange]
}

// Between returns a change without commands that leads from one state to another.
func Between(before, after *fsm.State, health Health) *Change {
	return &Change{Before: before, after: after, Health: health}
}

// Health answers the questions that depend on what the replicas observe. clusterstatus.View implements it.
type Health interface {
	Impact(before, after *fsm.State) []appid.ID
	CheckKeep(c *fsm.Command, keep int, others []string) string
}

// A lazy holds a value that is computed on first use.
type lazy[T any] struct {
	value T
	isSet bool
}

func (l *lazy[T]) get(compute func() T) T {
	if !l.isSet {
		l.value = compute()
		l.isSet = true
	}
	return l.value
}

// After returns the state after the change. All checks share it, and thus its routing table.
func (c *Change) After() *fsm.State {
	if c.after == nil {
		commands := slices.Clone(c.Commands)
		for i := range commands {
			commands[i].Origin = cmp.Or(commands[i].Origin, fsm.FromOperator)
		}
		c.after, c.rejection = sharedsettings.Preview(c.Before, commands)
	}
	return c.after
}

// Rejection returns why the state machine would reject a command of the change, or nil.
func (c *Change) Rejection() error {
	c.After()
	return c.rejection
}

// Impact returns the sorted applications that the change takes from their clients.
func (c *Change) Impact() []string {
	return c.impact.get(func() []string {
		if c.changesSites() {
			return appid.Strings(c.siteImpact().lost)
		}
		return appid.Strings(c.Health.Impact(c.Before, c.After()))
	})
}

// tables returns the routing tables before and after the change.
func (c *Change) tables() (before, after *route.Table) {
	return proxy.PreviewTableOf(c.Before), proxy.PreviewTableOf(c.After())
}
