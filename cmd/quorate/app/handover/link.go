// Package handover connects a replica's process to the one that replaces it in a restart.
//
// The predecessor starts the successor with its listeners, one end of a socket pair, and its own links to
// older processes. Over a link, two processes exchange Messages as lines of JSON:
//
//	predecessor                          successor
//	Sockets      ──────────────────────►
//	             ◄──────────────────────  Prepared   its configuration is valid
//	Start        ──────────────────────►             the data directory is free
//	             ◄──────────────────────  Ready      it has caught up, but accepts no clients yet
//	TakeOver     ──────────────────────►             the predecessor accepts no more
//	             ◄──────────────────────  Serving    it accepts clients
//	InFlight     ──────────────────────►             repeated from Start until the predecessor exits
//	Counters, Reload or ReopenLogs ────►
//	             ◄──────────────────────  State, ReopenLogs, DrainAddress, Admission, Closings, Approved, Stop or ResetTCP
//
// With TakeOver, the successor adopts the older processes, so every old process has a link to the newest one,
// and none depends on another. An old process does not notice that the other end of its link has changed.
//
// The two can be different releases, so fields keep their names and meanings. A process of 0.9.0 sends no
// Report and adopts no process. Its predecessor then stays for the older ones, and reports their requests as its own.
package handover

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// A Message has one purpose, and its other fields are empty. Start comes with InFlight and Report,
// and so does TakeOver for a successor that adopts.
type Message struct {
	Sockets  *[]Socket           `json:"sockets,omitempty"`
	Offers   []Offer             `json:"offers,omitempty"` // with Sockets
	Start    *Start              `json:"start,omitempty"`
	TakeOver *TakeOver           `json:"take_over,omitempty"`
	InFlight *[]route.Use        `json:"in_flight,omitempty"`
	Routes   uint64              `json:"routes,omitempty"`   // with InFlight: the index of a State that it now routes with
	Report   *Report             `json:"report,omitempty"`   // with InFlight
	Counters []*dto.MetricFamily `json:"counters,omitempty"` // the increase since the last such message, or since 0 with Start
	Reload   bool                `json:"reload,omitempty"`   // it has received SIGHUP

	Prepared     bool            `json:"prepared,omitempty"`
	Ready        *Ready          `json:"ready,omitempty"`
	Failure      string          `json:"failure,omitempty"` // instead of Prepared or Ready
	Serving      *api.Restart    `json:"serving,omitempty"`
	State        *State          `json:"state,omitempty"`
	ReopenLogs   bool            `json:"reopen_logs,omitempty"` // from an old process: it has received SIGUSR1
	DrainAddress *DrainAddress   `json:"drain_address,omitempty"`
	Admission    *Admission      `json:"admission,omitempty"` // after TakeOver, and after each reload
	Closings     []proxy.Closing `json:"closings,omitempty"`  // repeated while the connections are open
	Approved     []uint64        `json:"approved,omitempty"`  // see overload.Holder
	Stop         bool            `json:"stop,omitempty"`
	ResetTCP     bool            `json:"reset_tcp,omitempty"` // after Stop: new clients would have to wait for its TCP connections
}

// A Report describes what an old process uses of the replica's limits.
type Report struct {
	Clients proxy.Clients     `json:"clients"`
	Slots   overload.Holdings `json:"slots,omitempty"`
}

// Start describes the predecessor at the time when it has given up the data directory.
type Start struct {
	Restart     api.Restart      `json:"restart"`
	ReplicaID   string           `json:"replica_id"`
	Index       uint64           `json:"index"` // of the state with which it routes
	InFlight    []route.Use      `json:"in_flight"`
	Ejections   []route.Ejection `json:"ejections,omitempty"`
	LastResorts []string         `json:"last_resorts,omitempty"` // see route.Table.LastResorts
	NotReady    []string         `json:"not_ready"`
	// A successor has failed unless it becomes ready and finds a leader, as far as these fields demand.
	MustBeReady    bool `json:"must_be_ready"`
	MustHaveLeader bool `json:"must_have_leader"`
}

// Ready describes a successor that can take over.
type Ready struct {
	Version string `json:"version"`
	Adopts  bool   `json:"adopts,omitempty"` // it adopts old processes, approves their requests, and sends Serving
}

// TakeOver passes on what the predecessor has kept until the successor was ready.
type TakeOver struct {
	Restart     api.Restart  `json:"restart"`
	FloatingIPs []netip.Addr `json:"floating_ips"` // those that are configured on this host

	OldProcesses []OldProcess `json:"old_processes,omitempty"` // those that were offered, and still run
}

// State is a later state for the requests that the predecessor still routes.
type State struct {
	Index    uint64 `json:"index"`
	Snapshot []byte `json:"snapshot"`
}

// Admission describes the clients that the successor admits. The predecessor closes the connections of all others.
type Admission struct {
	TCPAllowlists  map[string][]netip.Prefix  `json:"tcp_allowlists"` // see proxy.Proxy.TCPAllowlists
	TrustedProxies []netip.Prefix             `json:"trusted_proxies"`
	ClientCAs      map[string]clientca.Source `json:"client_cas"` // see listenertls.ClientCAs
}

// DrainAddress repeats a step of a floating IP address's move for the predecessor's connections.
type DrainAddress struct {
	Address       netip.Addr `json:"address"`
	StreamsBefore time.Time  `json:"streams_before"`
	End           bool       `json:"end,omitempty"`
	Reset         bool       `json:"reset,omitempty"`
}

// ErrEnded means that the other process has exited.
var ErrEnded = errors.New("the process has ended")

// maxQueuedMessages is how many messages can wait for a process that is paused.
const maxQueuedMessages = 1024

// A Link is one end of the connection between the two processes. It is safe for concurrent use.
type Link struct {
	conn     net.Conn
	incoming chan Message
	outgoing chan Message
	ended    chan struct{} // closed when nothing more can arrive
	written  chan struct{} // closed when the writer has exited
	unread   []byte        // the start of a message that has not arrived in full; set before ended is closed

	closing   chan struct{}
	closeOnce sync.Once
}

// newLink returns the link of a connection, from which another process may already have taken the unread bytes.
func newLink(conn net.Conn, unread []byte) *Link {
	l := &Link{
		conn:     conn,
		incoming: make(chan Message, maxQueuedMessages),
		outgoing: make(chan Message, maxQueuedMessages),
		ended:    make(chan struct{}),
		written:  make(chan struct{}),
		closing:  make(chan struct{}),
	}
	go l.read(bufio.NewReader(io.MultiReader(bytes.NewReader(unread), conn)))
	go l.write()
	return l
}

func (l *Link) read(lines *bufio.Reader) {
	defer close(l.ended)
	defer close(l.incoming)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			l.unread = line
			return
		}
		var m Message
		if json.Unmarshal(line, &m) != nil {
			return
		}
		select {
		case l.incoming <- m:
		case <-l.closing:
			return
		}
	}
}

func (l *Link) write() {
	defer close(l.written)
	encoder := json.NewEncoder(l.conn)
	for {
		select {
		case m := <-l.outgoing:
			_ = encoder.Encode(m) // the reader notices that the other process has ended
		case <-l.closing:
			for len(l.outgoing) > 0 {
				_ = encoder.Encode(<-l.outgoing)
			}
			return
		}
	}
}

// Send queues a message, and reports whether there was room. It never blocks, so that a paused process cannot
// stall the other one.
func (l *Link) Send(m Message) bool {
	select {
	case l.outgoing <- m:
		return true
	default:
		return false
	}
}

// Receive waits for the next message. It returns a Failure as an error.
func (l *Link) Receive(ctx context.Context) (Message, error) {
	select {
	case m, ok := <-l.incoming:
		if !ok {
			return m, ErrEnded
		} else if m.Failure != "" {
			return m, errors.New(m.Failure)
		}
		return m, nil
	case <-ctx.Done():
		return Message{}, context.Cause(ctx)
	}
}

// Ended returns a channel that is closed when the other process has ended, or the link is closed.
func (l *Link) Ended() <-chan struct{} { return l.ended }

// Close sends the queued messages, for up to a second, and closes the link.
func (l *Link) Close() {
	l.closeOnce.Do(func() {
		l.conn.SetWriteDeadline(time.Now().Add(time.Second))
		close(l.closing)
		<-l.written
		l.conn.Close()
	})
}
