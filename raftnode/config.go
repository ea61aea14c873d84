package raftnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/membership"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// Config configures a Replica. The zero value of an optional field selects its default.
type Config struct {
	Dir     string // the data directory; required
	Name    string // unique in the cluster; required
	Version string // version of the binary, for display
	Zone    string // takes precedence over the advertised address if it is one of the shared zones

	// Listen, Advertise, Secrets and Credentials configure the cluster port. If Listen is empty,
	// the replica is standalone: it runs as a single-node cluster without a port or a secret.
	Listen      string       // host:port; port 0 selects a free port
	Advertise   string       // host or host:port announced to peers; default: the bound address
	Secrets     []Secret     // the first signs this replica's certificate; all are accepted
	Credentials *Credentials // operator-provided certificates, instead of Secrets

	Join            []string      // gossip seeds; if set, there may be an existing cluster to join
	BootstrapExpect int           // number of voters that form the cluster; default 1
	WantedVoters    int           // initial target number of voters; default BootstrapExpect
	Settings        *fsm.Settings // initial shared settings; default fsm.DefaultSettings
	Workers         []fsm.Command // commands that register the initial static workers

	// Finalize lets the replica open a state below fsm.MinSchema, and raise it to that version once all
	// members run this release. Without it, Open or Run returns ErrNotFinalized for such a state.
	Finalize bool

	// Permanent lists the names of the replicas that an orchestrator always runs. If it is set, the
	// other replicas never form a cluster and leave it when they stop, a replica with a new data
	// directory replaces its predecessor at once, and a removed replica rejoins when it restarts.
	Permanent []string

	Multiplier        int    // scales Raft's timeouts, 1 to 10; default 1
	SnapshotThreshold uint64 // entries between snapshots; default 8192
	TrailingLogs      uint64 // entries retained after compaction; default 100000

	// ExpireAfter is how long a worker must be unreachable from all replicas, and send no STATUS,
	// before it is removed. Zero disables expiry.
	ExpireAfter time.Duration

	ArchiveAge   time.Duration // archive retention; 0 means unlimited
	ArchiveBytes int64         // archive size limit; 0 means unlimited

	Hints  func() []Hint // returns the replicas discovered by gossip; optional
	Report func() Report // returns the traffic and worker fields of this replica's report; optional

	// WorkerReport returns the InFlight, Heard and Unreachable fields of Report for one worker and
	// one of its contexts. The default is the whole report.
	WorkerReport func(fsm.JVMRoute, fsm.Path) Report

	// Unready returns why this replica cannot send new sessions to a worker, or "". It is optional.
	Unready func(context.Context, ReadinessQuery) string

	// Query returns the result of a query from QueryAll, which is encoded as JSON. It is optional.
	Query func(ctx context.Context, topic string, body json.RawMessage) (any, error)

	Traffic func() any // returns the last hour's traffic, served to peers as JSON; optional

	TicketKeys TicketKeys // shared with the other replicas; optional

	// Floating receives a peer's floating IP status and returns this replica's. It is optional.
	Floating func(peerID string, status json.RawMessage) (any, error)

	// OnApply is called for each entry that advances the routing state. OnReset is called when the
	// routing state is replaced as a whole. The calls are serialized, follow log order, and
	// complete before Propose returns for that entry. The callbacks must not block or call Propose
	// or Read.
	OnApply func(Applied, fsm.Entry, []fsm.Result)
	OnReset func(Applied)

	// OnDivergence is called once if this replica's state differs from the majority's. The replica
	// then gives up leadership. The callback must stop everything else that relies on the state,
	// especially registrations.
	OnDivergence func(Divergence)

	// CheckLog runs the package-level CheckLog in a subprocess, because some kinds of corruption
	// crash the process that reads them. If it is nil, the check runs in this process.
	CheckLog func(path string, thorough bool) error

	Log *slog.Logger // default: discard

	// Optional hooks through which simulations inject network and disk faults.
	Network   Network                                                // network of the cluster port; default TCP
	LogWrites func(kind LogWrite, write func() error) error          // wraps each write to the Raft log
	RaftRPCs  func(kind RPCKind, to string, send func() error) error // wraps each outgoing Raft RPC; the string is the target replica's ID

	// Only tests set these.
	patience    membership.Patience             // delays before the leader changes the membership
	wrapHandler func(http.Handler) http.Handler // wraps the handler for peer RPCs
}

// A Network listens on the cluster port and dials the cluster ports of other replicas.
type Network = transport.Network

// TCP is the default Network.
type TCP = transport.TCP

func (c *Config) validateAndSetDefaults() error {
	switch {
	case c.Dir == "":
		return errors.New("open replica: no data directory")
	case c.Name == "":
		return errors.New("open replica: no name")
	case c.Listen != "" && c.Credentials == nil && len(c.Secrets) == 0:
		return errors.New("open replica: the cluster port requires a cluster secret or certificates")
	case c.Multiplier < 0 || c.Multiplier > 10:
		return fmt.Errorf("open replica: multiplier %d: must be between 1 and 10", c.Multiplier)
	case c.isOrchestrated() && len(c.Join) == 0:
		return errors.New("open replica: permanent replicas require seeds")
	case !slices.Contains([]int{0, 1, 3, 5, 7}, c.BootstrapExpect):
		return fmt.Errorf("open replica: bootstrap_expect %d: must be 1, 3, 5 or 7", c.BootstrapExpect)
	}
	c.Multiplier = cmp.Or(c.Multiplier, 1)
	if c.BootstrapExpect == 0 || c.Listen == "" {
		c.BootstrapExpect = 1
	}
	if c.WantedVoters == 0 || c.Listen == "" {
		c.WantedVoters = c.BootstrapExpect
	}
	if c.isTransient(c.Name) {
		c.BootstrapExpect = 1 // with seeds, such a replica only joins an existing cluster
	}
	c.SnapshotThreshold = cmp.Or(c.SnapshotThreshold, 8192)
	c.TrailingLogs = cmp.Or(c.TrailingLogs, 100_000)
	if c.patience == (membership.Patience{}) {
		c.patience = membership.Usual
	}
	if c.LogWrites == nil {
		c.LogWrites = func(_ LogWrite, write func() error) error { return write() }
	}
	if c.Hints == nil {
		c.Hints = func() []Hint { return nil }
	}
	if c.Report == nil {
		c.Report = func() Report { return Report{} }
	}
	if c.WorkerReport == nil {
		report := c.Report
		c.WorkerReport = func(fsm.JVMRoute, fsm.Path) Report { return report() }
	}
	if c.Unready == nil {
		c.Unready = func(context.Context, ReadinessQuery) string { return "" }
	}
	if c.Traffic == nil {
		c.Traffic = func() any { return nil }
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	return nil
}
