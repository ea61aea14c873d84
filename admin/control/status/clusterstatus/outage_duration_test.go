package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// The longest outage duration from any replica is reported, because a restarted replica knows only
// the part since its start.
func TestLongestOutageIsReported(t *testing.T) {
	started := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	member := func(running, lost time.Duration) raftnode.Member {
		m := raftnode.Member{Reachable: true, Report: raftnode.Report{StartedAt: started, Clock: started.Add(running).UnixMilli()}}
		if lost > 0 {
			m.Report.LostFor = map[fsm.JVMRoute]int64{"w1": lost.Milliseconds()}
		}
		return m
	}
	long, restarted, reaches := member(time.Hour, 112*time.Second), member(5*time.Second, 4*time.Second), member(time.Hour, 0)
	silent := member(time.Hour, 30*time.Minute)
	silent.Reachable = false
	for want, members := range map[string][]raftnode.Member{
		" for 1m52s":           {restarted, long, silent},
		" for at least 4s":     {restarted, reaches},
		"":                     {reaches, silent},
		" for at least 58m15s": {member(time.Hour, 58*time.Minute+10*time.Second), member(58*time.Minute+20*time.Second, 58*time.Minute+15*time.Second)},
	} {
		if got := describeOutage("w1", members); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
