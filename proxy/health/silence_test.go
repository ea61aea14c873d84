package health

import (
	"context"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/worker/failure"
)

func TestOnlyRecentStatusShowsThatASilentWorkerIsAlive(t *testing.T) {
	for _, c := range []struct {
		silence, statusAge time.Duration
		want               failure.Kind
	}{
		{time.Hour, 0, failure.Alive},
		{time.Hour, 30 * time.Minute, failure.Silent},
		{0, time.Second, failure.Silent},
	} {
		w, now := register(t, newChecker(t, Settings{}), "http", listen(t, staySilent)), time.Now()
		w.node.SilentSince.Store(new(now.Add(-c.silence)))
		w.lastStatus = now.Add(-c.statusAge)
		w.TimedOut(now)
		if got := w.node.Failure.Latest(); !got.Is(c.want) {
			t.Errorf("%+v: got %+v", c, got)
		}
		w.Answered()
		if got := w.node.Failure.Latest(); got.Ended.IsZero() || !w.SilentSince().IsZero() {
			t.Errorf("%+v: after a response, got %+v", c, got)
		}
	}
}

func TestFullListenQueueOfASilentWorkerIsNoFailure(t *testing.T) {
	for _, c := range []struct {
		err                          error
		silent, hostAccepts, suspect bool
	}{
		{context.DeadlineExceeded, true, true, false},
		{context.DeadlineExceeded, true, false, true},
		{context.DeadlineExceeded, false, true, true},
		{syscall.ECONNREFUSED, true, true, true},
	} {
		w := register(t, newChecker(t, Settings{}), "http", listen(t, staySilent))
		if c.silent {
			w.node.SilentSince.Store(new(time.Now()))
		}
		if c.hostAccepts {
			w.testListenQueue()
		}
		w.recordResult(c.err, 1)
		if w.node.Suspect() != c.suspect || w.SilentSince().IsZero() != c.suspect {
			t.Errorf("%+v: suspect %t, silent since %v", c, w.node.Suspect(), w.SilentSince())
		}
	}
}

func TestFinishedOrUnconnectedProbeStartsNoSilence(t *testing.T) {
	address := listen(t, staySilent)
	synctest.Test(t, func(t *testing.T) {
		w := register(t, newChecker(t, Settings{}), "http", address)
		unconnected, _ := w.joinProbe(1)
		finished := new(probeRun)
		finished.accepted.Store(true)
		w.mu.Lock()
		w.watchSilence(unconnected, slowAfter)
		w.watchSilence(finished, slowAfter)
		w.mu.Unlock()
		time.Sleep(2 * slowAfter)
		if w.node.Slow() {
			t.Error("the worker is slow")
		}
	})
}

func TestDialIsSlowFromAThirdOfItsTimeoutUntilTheEnd(t *testing.T) {
	address := listen(t, staySilent)
	for _, c := range []struct {
		probe  string
		waited time.Duration
		want   bool
	}{
		{"", testTimeout/3 - 1, false},
		{"", testTimeout / 3, true},
		{"", testTimeout - 1, true},
		{"", testTimeout, false},
		{"none", testTimeout / 2, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := register(t, newChecker(t, Settings{Probe: c.probe}), "http", address)
			w.SlowDial(time.Now().Add(-c.waited))
			if probed := w.slowDialProbed.Load() != 0; probed != c.want {
				t.Errorf("%+v: probed %t", c, probed)
			}
		})
	}
}

func TestSilenceCountsFromTheEarliestWaitAfterTheLastResponse(t *testing.T) {
	address := listen(t, staySilent)
	synctest.Test(t, func(t *testing.T) {
		w := register(t, newChecker(t, Settings{}), "http", address)
		time.Sleep(time.Hour)
		w.Answered()
		time.Sleep(testTimeout)
		w.node.SilentSince.Store(new(time.Now()))
		for _, step := range []struct{ waited, want time.Duration }{{time.Second, time.Second}, {0, time.Second}, {time.Hour, testTimeout}} {
			w.TimedOut(time.Now().Add(-step.waited))
			if got := time.Since(w.SilentSince()); got != step.want || !w.node.Slow() || w.node.Suspect() != (got == testTimeout) {
				t.Errorf("%+v: silent for %s, slow %t, suspect %t", step, got, w.node.Slow(), w.node.Suspect())
			}
		}
	})
}

func TestEachSilenceTestsTheListenQueueAgain(t *testing.T) {
	closed := make(chan bool, 8)
	accepting := listen(t, func(c net.Conn) {
		staySilent(c)
		closed <- true
	})
	for address, want := range map[string]bool{accepting: true, refusingAddress(t): false} {
		w := register(t, newChecker(t, Settings{}), "http", address)
		w.acceptsWhileSilent.Store(!want)
		w.mu.Lock()
		w.recordSilence(time.Now())
		w.mu.Unlock()
		w.checker.Wait()
		if got := w.isSilence(context.DeadlineExceeded); got != want {
			t.Errorf("the host accepts: %t, but a dial timeout is silence: %t", want, got)
		}
	}
	select {
	case <-closed:
	case <-time.After(testTimeout):
		t.Error("the connection stays open")
	}
}

func TestAnsweredProbeEndsTheSilenceAndStatusOutlastsIt(t *testing.T) {
	w := register(t, newChecker(t, Settings{}), "http", listen(t, func(c net.Conn) {
		io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
		staySilent(c)
	}))
	earlier := time.Now().Add(-time.Second)
	w.node.SilentSince.Store(&earlier)
	if err := w.CheckAfterStatus(t.Context()); err != nil || !w.SilentSince().IsZero() {
		t.Errorf("got %v, silent since %v", err, w.SilentSince())
	}
	w.node.SilentSince.Store(&earlier)
	w.Suspect(errSilent)
	if got := w.node.Failure.Latest(); !got.Is(failure.Alive) {
		t.Errorf("silent after STATUS: got %+v", got)
	}
}

func TestEarlyResetOrLateResponseIsNoSilence(t *testing.T) {
	for response, slowAfter := range map[string]time.Duration{"": time.Hour, "HTTP/1.1 200 OK\r\n\r\n": -1} {
		c := newChecker(t, Settings{})
		c.slowAfter = slowAfter
		w := register(t, c, "http", listen(t, func(c net.Conn) {
			c.Read(make([]byte, 1024))
			io.WriteString(c, response)
		}))
		w.node.SilentSince.Store(new(time.Now()))
		err, isReset := w.Check(t.Context()), response == ""
		if (err != nil) != isReset || w.IsDown() != isReset || w.node.Slow() == isReset || !w.SilentSince().IsZero() {
			t.Errorf("%q: %v, down %t, slow %t, silent since %v", response, err, w.IsDown(), w.node.Slow(), w.SilentSince())
		}
	}
}

func TestSilenceIsNotDescribedAsAFailureToConnect(t *testing.T) {
	for _, err := range []error{errSilent, errLateReset} {
		if got := describeFailure(err); got != "accepts connections, but responds to neither requests nor health checks" {
			t.Errorf("%v: got %q", err, got)
		}
	}
}

func TestCheckResponseNeedsMoreThanAConnection(t *testing.T) {
	for probe, wantError := range map[string]bool{"options": true, "tcp": false, "none": false} {
		address := listen(t, func(net.Conn) {})
		timeout := time.Minute
		if wantError {
			address, timeout = listen(t, staySilent), 200*time.Millisecond
		}
		w := register(t, newChecker(t, Settings{Probe: probe}), "http", address)
		w.Answered()                        // before it froze
		w.responded.Add(int64(time.Second)) // like a coarse clock, which does not advance before the check
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		err := w.CheckResponse(ctx)
		cancel()
		if (err != nil) != wantError {
			t.Errorf("probe %s: %v", probe, err)
		}
	}
}
