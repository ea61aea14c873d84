package control

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// Config connects a Control to its replica.
type Config struct {
	Replica    string // its name
	Standalone bool
	Log        *slog.Logger

	Raft     Raft
	Observer Observer
	Prober   Prober

	// LocalConfig returns the most recently loaded configuration of this replica.
	LocalConfig func() *config.Config
	// Keyring returns the secrets with which this replica encrypts the keys of ACME.
	Keyring func() Keyring
}

// Raft is the part of *raftnode.Replica that changes need.
type Raft interface {
	State() raftnode.Applied
	Read(context.Context) (*fsm.State, error)
	ReadLatest(context.Context) (*fsm.State, time.Duration)
	Propose(context.Context, fsm.Command) (fsm.Result, uint64, error)
	ProposeAll(context.Context, []fsm.Command) (uint64, error)

	ClusterID() string
	Members() []raftnode.Member
	AskPresent(context.Context)
	AskReady(context.Context, raftnode.ReadinessQuery) (unready map[string]string, silent []string)

	Init(context.Context) (string, error)
	Remove(ctx context.Context, replica string) (raftnode.Removed, error)
	Transfer(ctx context.Context, replica string) (raftnode.NewLeader, error)
}

// Observer is the part of *query.Service that changes need.
type Observer interface {
	View() clusterstatus.View
	Status() api.Status
	Drained(context.Context, fsm.JVMRoute, appid.ID) api.Drain
	Unconfirmed(ctx context.Context, index uint64) []string
	UnconfirmedPurges(ctx context.Context, count uint64) []string
	Rollout(*fsm.State, *fsm.Rollout) api.Rollout
	Roll(*fsm.Roll) api.Roll
	SettingsBase(ifIndex string, d fsm.Disclosure) (*fsm.State, uint64, error)
	SettingsTextAt(moment string) (text []byte, warnings []string, err error)
}

// Prober is the part of *proxy.Proxy that contacts workers, and examines files.
type Prober interface {
	Responds(context.Context, fsm.JVMRoute) bool
	Check(context.Context, fsm.JVMRoute) error
	Reachable(fsm.JVMRoute) (bool, error)
	Verify(context.Context, fsm.JVMRoute)
	VerifySubstitutes(fsm.JVMRoute)
	CheckAddress(ctx context.Context, scheme, host string, port int) error
	NeedsTLS(ctx context.Context, host string, port int) bool
	CheckRuleFiles([]fsm.Rule) []proxy.UnusableFile
}

// Keyring is the part of *autotls.Keyring that changes need.
type Keyring interface {
	IDs() []string
	Has(encrypted string) bool
}

// A Control decides the changes of one replica. It is safe for concurrent use.
type Control struct {
	Config

	settingsMu   sync.Mutex // so that the changes on one replica do not fail each other's guards
	deployMu     sync.Mutex // serializes the changes of deploy tokens; see checkShare
	bodies       sharedsettings.Bodies
	lastTransfer atomic.Pointer[raftnode.Moved]
}

// observedHealth implements whatif.Health. Most changes need no view, which is expensive with many workers.
type observedHealth struct{ *Control }

func (h observedHealth) Impact(before, after *fsm.State) []appid.ID {
	return h.Observer.View().Impact(before, after)
}

func (h observedHealth) CheckKeep(c *fsm.Command, keep int, others []string) string {
	h.Prober.VerifySubstitutes(c.Route)
	return h.Observer.View().CheckKeep(c, keep, others)
}
