package health

import (
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestHangUpFindsAPortThatClosesALittleLater(t *testing.T) {
	l := testenv.Listen(t)
	c := newChecker(t, Settings{})
	w := register(t, c, "ajp", l.Addr().String())
	w.HungUp()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	l.Close()
	conn.Write(cpong)
	if c.Wait(); !w.Gate().LacksStatus() {
		t.Error("the gate is open")
	}
}

// countChecks returns a running AJP worker, and the number of checks that it has received.
func countChecks(t *testing.T, s Settings) (*Worker, *atomic.Int64) {
	checks := new(atomic.Int64)
	return register(t, newChecker(t, s), "ajp", listen(t, func(conn net.Conn) {
		conn.Read(make([]byte, len(cping)))
		checks.Add(1)
		conn.Write(cpong)
	})), checks
}

func TestHangUpsOfARunningWorkerShareTheirChecks(t *testing.T) {
	for probe, want := range map[string]int64{"auto": 3, "none": 0} {
		w, checks := countChecks(t, Settings{Probe: probe})
		for range 10 {
			w.HungUp()
		}
		if w.checker.Wait(); checks.Load() != want || w.node.Suspect() {
			t.Errorf("probe %s: %d checks, unreachable: %t", probe, checks.Load(), w.node.Suspect())
		}
	}
}

func TestHurryChecksOncePerInterval(t *testing.T) {
	w, checks := countChecks(t, Settings{})
	before := time.Now()
	for range 3 {
		w.Hurry(time.Hour)
		w.checker.Wait()
	}
	if checks.Load() != 1 || !w.hasRespondedSince(before) || w.hasRespondedSince(time.Now()) {
		t.Errorf("%d checks, has responded: %t", checks.Load(), w.hasRespondedSince(before))
	}
}

func TestLongWaitCountsAsSilenceUntilTheCheckIsAnswered(t *testing.T) {
	for probe, isNoted := range map[string]bool{"auto": true, "none": false} {
		answer := make(chan struct{})
		w := register(t, newChecker(t, Settings{Probe: probe}), "ajp", listen(t, func(conn net.Conn) {
			conn.Read(make([]byte, len(cping)))
			<-answer
			conn.Write(cpong)
		}))
		sent := time.Now()
		now := sent.Add(SuspiciousWait)
		want := func(when string, isSilent bool) {
			t.Helper()
			if w.node.HasFallenSilent(now.UnixNano()) != isSilent {
				t.Errorf("probe %s, %s: want silence %t", probe, when, isSilent)
			}
		}
		w.NoteWait(sent, now.Add(-time.Millisecond))
		want("after a short wait", false)
		w.NoteWait(sent, now)
		want("during the check", isNoted)
		close(answer)
		w.checker.Wait()
		want("after the check", false)
		w.NoteWait(sent, now)
		want("while the long request continues", false)
	}
}

func TestOnlyTheFirstResponseAfterARefusalIsAReturn(t *testing.T) {
	w, _ := countChecks(t, Settings{})
	w.Suspect(syscall.ECONNREFUSED)
	first := w.HasReturned(testTimeout)
	w.hurried.Store(0)
	if again := w.HasReturned(testTimeout); !first || again {
		t.Errorf("at first: %t, again: %t", first, again)
	}
}
