package mcmp

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Two instances of the worker w1, and their messages in the form that commandOf accepts.
const (
	hostA, hostB = "127.0.0.1", "127.0.0.2"

	configA     = "CONFIG Type=http&Port=8080&Host=" + hostA
	configB     = "CONFIG Type=http&Port=8080&Host=" + hostB
	enableShop  = "ENABLE-APP Alias=localhost&Context=/shop"
	disableShop = "DISABLE-APP Alias=localhost&Context=/shop"
	removeShop  = "REMOVE-APP Alias=localhost&Context=/shop"
	fullLoad    = "STATUS Load=100"
)

var errCommit = errors.New("the commit has timed out")

// commandOf returns the command for a message of w1, which consists of a method and fields.
func commandOf(t *testing.T, message string) fsm.Command {
	t.Helper()
	method, fields, _ := strings.Cut(message, " ")
	m, err := Parse(method, false, []byte("JVMRoute=w1&"+fields))
	if err != nil {
		t.Fatal(err)
	}
	c := m.Command
	c.Origin, c.Source = fsm.FromWorker, hostA
	if c.Config != nil {
		c.Source = c.Config.Host
	}
	return c
}

func stateAfter(t *testing.T, messages ...string) *fsm.State {
	t.Helper()
	st := newState(t)
	for _, m := range messages {
		var res fsm.Result
		if st, res = fsm.Preview(st, commandOf(t, m)); res.Code != fsm.OK {
			t.Fatalf("%s: %s", m, res.Mess)
		}
	}
	return st
}

// A stubReplica is a Server that does not run. A test sets its states directly, which gives
// situations that otherwise need a race between replicas.
type stubReplica struct {
	*Server
	t *testing.T

	stored    *fsm.State
	local     *fsm.State // nil without a local record
	confirmed *fsm.State // the result of Read, if that differs from stored
	age       time.Duration
	commitErr error
	isGone    bool

	proposed []fsm.Op
}

// newStubReplica returns a replica whose log has the given messages.
func newStubReplica(t *testing.T, messages ...string) *stubReplica {
	t.Helper()
	r := &stubReplica{t: t, stored: stateAfter(t, messages...)}
	var err error
	r.Server, err = New(Config{
		ReplyBudget: time.Hour,
		Propose: func(_ context.Context, c fsm.Command) (res fsm.Result, err error) {
			r.proposed = append(r.proposed, c.Op)
			if r.commitErr == nil {
				r.stored, res = fsm.Preview(r.stored, c)
			}
			return res, r.commitErr
		},
		State: func() *fsm.State { return r.stored },
		Local: func() *fsm.State { return cmp.Or(r.local, r.stored) },
		Read: func(context.Context) (*fsm.State, time.Duration, error) {
			return cmp.Or(r.confirmed, r.stored), r.age, nil
		},
		Check:        func(context.Context, fsm.JVMRoute) error { return nil },
		CheckAddress: func(context.Context, string, string, int) error { return nil },
		InFlight:     func(context.Context, fsm.JVMRoute, fsm.Path) int { return 0 },
		Counters:     func(fsm.JVMRoute) Counters { return Counters{} },
		Gone:         func(fsm.JVMRoute) bool { return r.isGone },
		Override:     func(c fsm.Command) { r.local, _ = fsm.Preview(r.cfg.Local(), c) },
		Agreed:       func(fsm.JVMRoute) { r.local = nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// setLocalRecord gives w1 a local record that results from the messages.
func (r *stubReplica) setLocalRecord(messages ...string) {
	r.local = stateAfter(r.t, messages...)
	r.registrations.update("w1", func(x *registration) { x.localUntil = time.Now().Add(time.Hour) })
}

// send delivers a message of w1 from hostA. The connection is nil for a script.
func (r *stubReplica) send(from *conn, message string) (body string, ok bool) {
	method, fields, _ := strings.Cut(message, " ")
	body, rep := deliver(r.Server, from, hostA, method, "/", strings.TrimSuffix("JVMRoute=w1&"+fields, "&"))
	return body, rep.err == nil
}

func (r *stubReplica) wantProposed(want ...fsm.Op) {
	r.t.Helper()
	if !slices.Equal(r.proposed, want) {
		r.t.Errorf("proposed %v, want %v", r.proposed, want)
	}
}

// catchUpOnRead makes Read replace the stored state with the result of the messages.
func (r *stubReplica) catchUpOnRead(messages ...string) {
	r.cfg.Read = func(context.Context) (*fsm.State, time.Duration, error) {
		r.stored = stateAfter(r.t, messages...)
		return r.stored, 0, nil
	}
}

// senderAfter returns a worker at hostA that believes in the result of the messages.
func senderAfter(t *testing.T, messages ...string) *sender {
	return &sender{route: "w1", source: hostA, isWorker: true, belief: believe(stateAfter(t, messages...).Node("w1"))}
}
