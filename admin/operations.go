package admin

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/endpoint"
)

// Operations holds the callbacks that carry out operator changes. They are required unless noted
// otherwise, and must be safe for concurrent use. Settle and Restore return an InvalidRequestError if
// the request is invalid.
type Operations struct {
	Replica string // name of this replica
	// Read returns the latest state. Without a quorum it returns the local state and an upper bound
	// on its age.
	Read func(ctx context.Context) (*fsm.State, time.Duration, error)
	// ReadConfirmed returns the latest state, or an error that explains why no quorum has confirmed it.
	// If it is nil, Read is used.
	ReadConfirmed func(ctx context.Context) (*fsm.State, error)
	// Propose appends a command to the Raft log and returns once this replica has applied it.
	Propose func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error)
	// Drained reports the drain progress of a worker or of one of its contexts.
	Drained func(ctx context.Context, r fsm.JVMRoute, p fsm.Path) Drain
	// DrainedOf, which can be nil, is like Drained for an application under one host name.
	DrainedOf func(ctx context.Context, r fsm.JVMRoute, id appid.ID) Drain
	// Unconfirmed lists the replicas that are not known to have applied the entry at index. It may
	// wait briefly for them.
	Unconfirmed func(ctx context.Context, index uint64) []string
	// Settle merges the shared section of a configuration text into the current settings (the now
	// argument). It returns the new settings and the list of changes.
	Settle func(text []byte, now *fsm.Settings) (*fsm.Settings, []SettingChange, error)
	// Unmet lists what the rules require but this replica does not provide, such as a listener
	// port.
	Unmet func(*fsm.Settings) []string
	// Doubts returns warnings about probably unintended effects of the settings after the commands
	// have been applied.
	Doubts func(*fsm.State, []fsm.Command) []string
	// Hazards, which can be nil, returns a refusal for each way in which a change of the settings sends
	// requests to another site or past an access rule.
	Hazards func(before, after *fsm.State) []*endpoint.Error
	// Backup returns a function that writes the latest state. Without a quorum it writes the local
	// state, and age is an upper bound on that state's age.
	Backup func(ctx context.Context) (write func(io.Writer) error, age time.Duration, err error)
	// Restore replaces the state with a backup. If dry is set, it only reports what would change.
	Restore func(ctx context.Context, backup io.Reader, by, source string, dry bool) (Restored, error)
	Fixed   Fixed // callbacks that manage static workers
}

var errNoQuorum = errors.New("no quorum has confirmed the state of this replica, so nothing was changed")

// confirmedState returns the latest state, or an error if no quorum has confirmed it.
func (o *Operations) confirmedState(ctx context.Context) (*fsm.State, error) {
	if o.ReadConfirmed != nil {
		state, err := o.ReadConfirmed(ctx)
		if err != nil {
			return nil, endpoint.WithCode(err, endpoint.NoQuorum)
		}
		return state, nil
	}
	state, age, err := o.Read(ctx)
	if err == nil && age > 0 {
		return nil, endpoint.WithCode(errNoQuorum, endpoint.NoQuorum)
	}
	return state, err
}
