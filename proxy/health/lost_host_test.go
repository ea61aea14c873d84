package health

import (
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestFailedRecheckIsNotRepeatedUntilTheWorkerReturns(t *testing.T) {
	c := newChecker(t, Settings{Probe: "tcp"})
	w := register(t, c, "http", listen(t, staySilent))
	recheck := func(timeout time.Duration) {
		c.ConnectTimeout = func(*fsm.NodeConfig) time.Duration { return timeout }
		w.Recheck()
	}
	w.Suspect(syscall.EHOSTUNREACH)
	for _, timeout := range []time.Duration{0, testTimeout} {
		if recheck(timeout); !w.node.Suspect() || w.NeedsRecheck() {
			t.Fatalf("timeout %s: suspect %t, needs a recheck %t", timeout, w.node.Suspect(), w.NeedsRecheck())
		}
	}
	testenv.Eventually(t, "a recheck to pass within its time limit", func() bool {
		w.Answered()
		w.Suspect(syscall.EHOSTUNREACH)
		recheck(testTimeout)
		return !w.node.Suspect()
	})
}

func TestRecheckAcceptsASlowWorkerButNoUnhealthyOne(t *testing.T) {
	respond503 := func(c net.Conn) {
		io.WriteString(c, "HTTP/1.1 503 No\r\n\r\n")
		staySilent(c)
	}
	for _, x := range []struct {
		serve func(net.Conn)
		want  string
	}{{staySilent, "<nil>"}, {respond503, "GET /: status 503"}} {
		c, address, timeout := newChecker(t, Settings{Probe: "get"}), listen(t, x.serve), 10*time.Millisecond
		c.ConnectTimeout = func(*fsm.NodeConfig) time.Duration { return timeout }
		testenv.Eventually(t, "the result "+x.want, func() bool {
			timeout = min(2*timeout, maxRecheckTime) // a busy host needs longer to connect
			w := register(t, c, "http", address)
			w.Suspect(syscall.EHOSTUNREACH)
			w.Recheck()
			_, err := w.Reachable()
			return fmt.Sprint(err) == x.want
		})
	}
}
