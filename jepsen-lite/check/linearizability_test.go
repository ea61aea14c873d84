package check

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func (s *runBuilder) addRead(worker, via, saw string) {
	s.add(history.Operation{Kind: history.Look, Who: "reader1", What: worker, Via: via, Saw: saw})
}

func TestStaleReadsViolateLinearizability(t *testing.T) {
	const enabled, halted = "127.0.0.1:8001 load 100, /shop ENABLED", "127.0.0.1:8001 load 100, /shop STOPPED"
	for _, x := range []checkerCase{
		{name: "all see the newest", build: func(s *runBuilder) {
			for load := range 90 {
				s.addMessage("w1", fmt.Sprintf("STATUS %d", load), "lb1")
				s.addRead("w1", "lb2", fmt.Sprintf("127.0.0.1:8001 load %d, /shop ENABLED", load))
				s.addRead("w1", "lb3", last(s.history).Saw)
			}
		}},
		{"a replica is behind", `reader1 queried lb3 for w1 at 12:00:11.000 and saw "` + enabled + `", but "` + halted + `" had been acknowledged since entry 11: STOP /shop`, func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addRead("w1", "lb3", enabled)
			s.addRead("w1", "lb2", halted)
		}, nil},
		{"back and forth", "reader1 queried lb3 for w1 at 12:00:11.010 and saw \"" + enabled + "\", but lb1 had already shown \"" + halted + "\"", func(s *runBuilder) {
			s.addEntry(parseCommand("w1", "STOP /shop")) // no message belongs to this entry, so its commit time is unknown
			s.addRead("w1", "lb1", halted)
			s.addRead("w1", "lb3", enabled)
			s.addRead("w1", "lb1", halted)
			s.history[len(s.history)-2].Began = s.history[len(s.history)-2].Began.Add(step)
			s.history[len(s.history)-2].Ended = s.history[len(s.history)-2].Ended.Add(step)
		}, nil},
		{"after a window", "reader1 queried lb3 for w1 at 12:00:41.000", func(s *runBuilder) {
			for range 30 {
				s.addRead("w1", "lb2", enabled)
			}
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addRead("w1", "lb3", enabled)
		}, nil},
		{"a worker that was removed", `saw "` + enabled + `", but "nothing" had been acknowledged`, func(s *runBuilder) {
			s.addMessage("w1", "REMOVE *", "lb1")
			s.addRead("w1", "lb2", enabled)
		}, nil},
		{"an answer that is no INFO", "cannot parse the response: reader1 w1 through lb2 at 12:00:10.000", func(s *runBuilder) {
			s.addRead("w1", "lb2", "")
			last(s.history).Outcome = history.Refused
		}, nil},
		{name: "one at the same time may see either", build: func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addRead("w1", "lb3", enabled)
			last(s.history).Began = s.history[len(s.history)-2].Began
			s.addRead("w1", "lb3", halted)
		}},
		{name: "an answer that says that it is old", build: func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addRead("w1", "lb3", enabled)
			last(s.history).Outcome = history.Unknown
			s.addRead("w1", "lb1", halted)
		}},
	} {
		x.run(t, checkLinearizability)
	}
	expectOnEmptyRun(t, checkLinearizability, LeftOut)
	testCheckerTimeout(t)

	s := newRunBuilder()
	s.addMessage("w1", "STOP /shop", "lb1")
	s.addRead("w1", "lb3", enabled)
	page := checkLinearizability(analyze(s.finish(t))).Pictures["registrations-w1.html"]
	if !strings.Contains(string(page), "lb3 showed 127.0.0.1:8001 load 100") {
		t.Errorf("the picture has %d bytes, and does not show the look", len(page))
	}
}

// testCheckerTimeout makes the checker time out, with a history that has too many concurrent
// operations to try all orders.
func testCheckerTimeout(t *testing.T) {
	defer func(usual time.Duration) { windowTimeout = usual }(windowTimeout)
	windowTimeout = 10 * time.Millisecond
	s := newRunBuilder()
	for load := range 40 {
		s.addEntry(parseCommand("w1", fmt.Sprintf("STATUS %d", load)))
	}
	s.addRead("w1", "lb1", "something else")
	if v := checkLinearizability(analyze(s.finish(t))); v.Result != Inconclusive {
		t.Errorf("too much at once: %s %q, want %s", v.Result, v.Findings, Inconclusive)
	}
}
