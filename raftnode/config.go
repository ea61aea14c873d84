package raftnode

import (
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

// Config says what a Replica needs. An optional field that is zero means its default.
type Config struct {
	Dir     string // the data directory; required
	Name    string // unique in the cluster; required
	Version string // of the program, for people

	// The cluster port. With Listen "" the replica is standalone: it has no port and no
	// secret, and is a cluster of one by the same code.
	Listen      string       // host:port, port 0 takes a free one
	Advertise   string       // host or host:port that the others are told; default: what Listen became
	Secrets     []Secret     // the first proves this replica, all are accepted
	Credentials *Credentials // an operator's own certificates, instead of Secrets

	Join            []string      // gossip addresses of others; if given, a cluster may be there to join
	BootstrapExpect int           // voters that form the cluster; default 1
	WantedVoters    int           // when the cluster is formed; default BootstrapExpect
	Settings        *fsm.Settings // when the cluster is formed; default: fsm.DefaultSettings
	Workers         []fsm.Command // that register fixed workers when the cluster is formed

	Multiplier        int    // of Raft's time-outs, 1 to 10; default 1
	SnapshotThreshold uint64 // entries between snapshots; default 8192
	TrailingLogs      uint64 // entries kept behind a snapshot; default 100000

	// ExpireAfter removes a worker that no replica has reached or heard of for this long.
	// 0: never.
	ExpireAfter time.Duration

	ArchiveAge   time.Duration // how long history is kept for replay; 0: for ever
	ArchiveBytes int64         // how much of it; 0: no limit

	Hints  func() []Hint // the other replicas that gossip shows; default: none
	Report func() Report // what the others are told of this one's traffic and workers; default: nothing

	Traffic func() any // of the last hour, as JSON for Replica.Traffic of the others; default: nothing

	// OnApply gets each entry that made a new state to route by out of the one before.
	// OnReset gets a state that replaces the one before as a whole. They are called one at a
	// time, in the order of the log, and before the client that proposed the entry gets its
	// answer. They must not block, nor call Propose or Read.
	OnApply func(Applied, fsm.Entry, []fsm.Result)
	OnReset func(Applied)

	// OnDivergence is called once, if this replica's state is not that of the majority. The replica
	// leads no more then. Whatever else serves by its state must end, above all registrations.
	OnDivergence func(Divergence)

	// CheckLog is the function CheckLog run in another process, because some kinds of damage
	// end the process that finds them. Default: it runs in this one.
	CheckLog func(path string, thorough bool) error

	Log *slog.Logger // default: discard

	// A simulation has a network and a disk that fail when it wants. All are optional.
	Network   Network                                                // of the cluster port; default: TCP
	LogWrites func(kind LogWrite, write func() error) error          // does each write to Raft's log; default: calls write
	RaftRPCs  func(kind RPCKind, to string, send func() error) error // performs each outgoing Raft RPC; to is a replica id; default: calls send

	// Only tests set these.
	patience membership.Patience             // of the leader with members
	answers  func(http.Handler) http.Handler // put before what answers the other replicas
}

// Network opens the cluster port, and connects to those of the others.
type Network = transport.Network

// check refuses what cannot work, and sets the defaults.
func (c *Config) check() error {
	switch {
	case c.Dir == "":
		return errors.New("open replica: no data directory")
	case c.Name == "":
		return errors.New("open replica: no name")
	case c.Listen != "" && c.Credentials == nil && len(c.Secrets) == 0:
		return errors.New("open replica: the cluster port requires a cluster secret or certificates")
	case c.Multiplier < 0 || c.Multiplier > 10:
		return fmt.Errorf("open replica: multiplier %d: must be between 1 and 10", c.Multiplier)
	case !slices.Contains([]int{0, 1, 3, 5, 7}, c.BootstrapExpect):
		return fmt.Errorf("open replica: bootstrap_expect %d: must be 1, 3, 5 or 7", c.BootstrapExpect)
	}
	if c.Multiplier == 0 {
		c.Multiplier = 1
	}
	if c.BootstrapExpect == 0 || c.Listen == "" {
		c.BootstrapExpect = 1
	}
	if c.WantedVoters == 0 || c.Listen == "" {
		c.WantedVoters = c.BootstrapExpect
	}
	if c.SnapshotThreshold == 0 {
		c.SnapshotThreshold = 8192
	}
	if c.TrailingLogs == 0 {
		c.TrailingLogs = 100_000
	}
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
	if c.Traffic == nil {
		c.Traffic = func() any { return nil }
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return nil
}
