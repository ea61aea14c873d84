package admin

import (
	"context"
	"io"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

// Operations holds the callbacks that carry out operator changes. They are required,
// and must be safe for concurrent use. Settle and Restore return an InvalidRequestError if
// the request is invalid.
type Operations struct {
	Replica string // name of this replica
	// Read returns the latest state. Without a quorum it returns the local state and an upper bound
	// on its age.
	Read func(ctx context.Context) (*fsm.State, time.Duration, error)
	// ReadConfirmed returns the latest state, or an error that explains why no quorum has confirmed it.
	ReadConfirmed func(ctx context.Context) (*fsm.State, error)
	// AwaitRaise waits briefly for a state with fsm.MinSchema, or returns a *Refused that names the obstacle.
	AwaitRaise func(ctx context.Context) (*fsm.State, error)
	// Propose appends a command to the Raft log and returns once this replica has applied it.
	Propose func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error)
	// Drained reports the drain progress of a worker, of an application, or of an application on a worker.
	Drained func(ctx context.Context, r fsm.JVMRoute, id appid.ID) api.Drain
	// Unconfirmed lists the replicas that are not known to have applied the entry at index. It may
	// wait briefly for them.
	Unconfirmed func(ctx context.Context, index uint64) []string
	// Settle merges the shared section of a configuration text into the current settings (the now
	// argument). It returns the new settings and the list of changes.
	Settle func(text []byte, now *fsm.Settings) (*fsm.Settings, []api.SettingChange, error)
	// Unmet lists what the rules require but this replica does not provide, such as a listener
	// port.
	Unmet func(*fsm.Settings) []string
	// Doubts returns warnings about probably unintended effects of the settings after the commands
	// have been applied.
	Doubts func(before, after *fsm.State, commands []fsm.Command) []string
	// Hazards returns a refusal for each way in which a change of the settings sends
	// requests to another site or past an access rule.
	Hazards func(before, after *fsm.State) []*endpoint.Error
	// Backup returns a function that writes the latest state. Without a quorum it writes the local
	// state, and age is an upper bound on that state's age.
	Backup func(ctx context.Context) (write func(io.Writer) error, age time.Duration, err error)
	// Restore replaces the state with a backup. If dry is set, it only reports what would change.
	Restore func(ctx context.Context, backup io.Reader, by, source string, dry bool) (api.Restored, error)
	Fixed   Fixed // callbacks that manage static workers
}
