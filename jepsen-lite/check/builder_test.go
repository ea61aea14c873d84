package check

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/raftnode/archive"
)

// runBuilder builds a small run for a test. Each operation lasts 10 ms and starts a second after
// the previous one, so that no operations overlap by accident.
type runBuilder struct {
	history []history.Operation
	log     []archive.Record
	state   *fsm.State
	clock   time.Time
	Run     // the result, which a test can modify
}

const step = 10 * time.Millisecond

// newRunBuilder returns a run in which w1, w2 and w3 serve /shop, registered through lb1.
func newRunBuilder() *runBuilder {
	s := &runBuilder{state: fsm.New(), clock: time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)}
	s.addEntry(fsm.Command{Origin: fsm.FromSystem, Op: fsm.OpForm, ClusterID: "c1"})
	for _, w := range []string{"w1", "w2", "w3"} {
		s.addMessage(w, "CONFIG", "lb1")
		s.addMessage(w, "ENABLE /shop", "lb1")
		s.addMessage(w, "STATUS 100", "lb1")
	}
	return s
}

// add advances the builder's clock by one second and adds an operation at that time.
func (s *runBuilder) add(o history.Operation) *history.Operation {
	s.clock = s.clock.Add(time.Second)
	o.Began, o.Ended = s.clock, s.clock.Add(step)
	if o.Outcome == "" {
		o.Outcome = history.OK
	}
	s.history = append(s.history, o)
	return &s.history[len(s.history)-1]
}

// addSince adds an operation that started the given number of seconds ago and ends now.
func (s *runBuilder) addSince(seconds int, o history.Operation) {
	s.add(o).Began = s.clock.Add(-time.Duration(seconds) * time.Second)
}

// addMessage adds an acknowledged MCMP message and its Raft log entry.
func (s *runBuilder) addMessage(worker, what, via string) *history.Operation {
	s.addEntry(parseCommand(worker, what))
	return s.add(history.Operation{Kind: history.Message, Who: worker, What: what, Via: via, Once: true})
}

// addRequest adds a request that the given worker served.
func (s *runBuilder) addRequest(user, what, via, session, worker string) *history.Operation {
	id := fmt.Sprintf("%s-%d", user, len(s.history))
	o := s.add(history.Operation{Kind: history.Request, Who: user, What: what, Via: via, Session: session, Worker: worker, ID: id})
	at := *o
	at.Kind, at.Who, at.Worker, at.What, at.Via, at.Session = history.Arrival, worker, "", "", "", ""
	s.history = append(s.history, at)
	return &s.history[len(s.history)-2]
}

func parseCommand(worker, what string) fsm.Command {
	op, rest, _ := strings.Cut(what, " ")
	c := fsm.Command{Origin: fsm.FromWorker, Route: fsm.JVMRoute(worker)}
	for c.Op = fsm.OpConfig; c.Op.String() != op; c.Op++ {
	}
	switch {
	case op == "CONFIG":
		port, _ := strconv.Atoi(worker[1:])
		c.Config = &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 8000 + port, Ping: 10_000, Smax: -1, Cookie: "JSESSIONID", PathParam: "jsessionid", Sticky: true, MaxAttempts: 1}
	case op == "STATUS":
		c.Load, _ = strconv.Atoi(rest)
	case rest == "*":
		c.Whole = true
	default:
		c.Aliases = []string{"localhost"}
		for path := range strings.SplitSeq(rest, ",") {
			c.Contexts = append(c.Contexts, fsm.Path(path))
		}
	}
	return c
}

func (s *runBuilder) addEntry(commands ...fsm.Command) {
	last := uint64(len(s.log))
	e := fsm.Entry{Schema: 1, Time: s.clock.UnixMilli(), Commands: commands}
	next, results, err := fsm.Apply(s.state, e)
	if err != nil || slices.ContainsFunc(results, func(r fsm.Result) bool { return r.Code != fsm.OK }) {
		panic(fmt.Sprint(commands, results, err))
	}
	s.state = next
	s.log = append(s.log, archive.Record{Index: last + 1, Previous: last, Entry: e, Results: results})
}

// finish returns the run, with three replicas that each have the whole log.
func (s *runBuilder) finish(t *testing.T) *Run {
	t.Helper()
	s.add(history.Operation{Kind: history.End})
	var records iter.Seq2[archive.Record, error] = func(yield func(archive.Record, error) bool) {
		for _, r := range s.log {
			if !yield(r, nil) {
				return
			}
		}
	}
	r := &Run{Operations: s.history, Common: len(s.log)}
	var err error
	if r.Log, r.Changes, err = replay(records, nil, interner{}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		c := Copy{Replica: name, Workers: map[string]string{}}
		for _, e := range r.Log {
			e.Commands = slices.Clone(e.Commands)
			c.Entries = append(c.Entries, e)
		}
		for _, change := range r.Changes {
			c.Workers[change.Worker] = change.Shown
		}
		r.Copies = append(r.Copies, c)
	}
	return r
}

// checkerCase is a test case for a checker: a history and the expected finding. An empty finding
// means that the check must hold.
type checkerCase struct {
	name, finding string
	build         func(*runBuilder)
	corrupt       func(*Run) // optional; corrupts the finished run before it is checked
}

func (x checkerCase) run(t *testing.T, judge func(*analysis) Verdict) {
	t.Helper()
	t.Run(x.name, func(t *testing.T) {
		s := newRunBuilder()
		if x.build != nil {
			x.build(s)
		}
		r := s.finish(t)
		if x.corrupt != nil {
			x.corrupt(r)
		}
		want := Held
		if x.finding != "" {
			want = Violated
		}
		if v := judge(analyze(r)); v.Result != want || (x.finding != "" && (len(v.Findings) != 1 || !strings.Contains(v.Findings[0], x.finding))) {
			t.Errorf("%s after %s: %q\nwant %s %q", v.Result, v.Looked, v.Findings, want, x.finding)
		}
	})
}

// expectOnEmptyRun verifies a checker's result for a run without operations.
func expectOnEmptyRun(t *testing.T, judge func(*analysis) Verdict, want Result) {
	t.Helper()
	if v := judge(analyze(&Run{Operations: []history.Operation{{Kind: history.End}}})); v.Result != want {
		t.Errorf("nothing happened: %s, want %s", v.Result, want)
	}
}
