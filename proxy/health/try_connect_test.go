package health

import (
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestTryConnectTellsEveryCallerAndRemembersOnlySuccess(t *testing.T) {
	closed := make(chan bool, 8)
	accepting := listen(t, func(c net.Conn) {
		staySilent(c)
		closed <- true
	})
	for address, want := range map[string]struct {
		accepted bool
		dials    int
	}{accepting: {true, 1}, refusingAddress(t): {false, 2}} {
		synctest.Test(t, func(t *testing.T) {
			c, proceed, dials := newChecker(t, Settings{}), make(chan bool), 0
			c.ConnectTimeout = func(*fsm.NodeConfig) time.Duration {
				<-proceed
				dials++
				return testTimeout
			}
			w := register(t, c, "http", address)
			var got []bool
			done := func(accepted bool) { got = append(got, accepted) }
			w.TryConnect(done)
			w.TryConnect(done)
			close(proceed)
			c.Wait()
			w.TryConnect(done)
			c.Wait()
			if !slices.Equal(got, slices.Repeat([]bool{want.accepted}, 3)) || dials != want.dials || w.node.Suspect() == want.accepted {
				t.Errorf("got %v after %d dials, suspect %t, want %+v", got, dials, w.node.Suspect(), want)
			}
		})
	}
	testenv.Eventually(t, "the connection to close", func() bool { return len(closed) == 1 })
}
