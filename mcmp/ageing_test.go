package mcmp

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestRecordsOfDepartedSendersExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpConfig, Route: "stays", Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 1}})
		current := func() *fsm.State { return state }
		s := &Server{cfg: Config{State: current, Local: current}, rate: newSourceLimiter(1, 1), refusalLog: newLogThrottle(time.Minute),
			lastSeen: newLastSeenTracker(time.Now()), infoFilter: newInfoFilter(), registrations: newRegistrations()}
		send := func(source string, route fsm.JVMRoute) {
			s.rate.forSource(netip.MustParseAddr(source)).Allow()
			s.refusalLog.shouldLog(source)
			s.infoFilter.partial[source] = time.Now()
			s.infoFilter.wasOmitted(source, &fsm.Node{Route: route})
		}
		send("127.0.0.2", "gone")
		time.Sleep(maxConfigDelay + time.Second)
		send("127.0.0.3", "stays")
		s.Heard()
		got := [...]int{len(s.rate.sources), len(s.refusalLog.seen), len(s.infoFilter.partial), len(s.infoFilter.learned)}
		if got != [...]int{1, 1, 1, 1} {
			t.Errorf("buckets, log keys, replies and learned addresses: %v, want one of each", got)
		}
	})
}
