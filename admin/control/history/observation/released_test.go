package observation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/golden"
)

// The store of release 0.5.0 wrote these files, with every operation and field. One replica ran for more
// than an hour, so one of its files is compressed, and the other was killed. The files of each
// later release have the operations and fields that it added, or a new format. Never regenerate them.
func TestFilesOfReleaseOpenWhole(t *testing.T) {
	for _, release := range []string{"release-0.5.0", "release-0.6.0", "release-0.7.0", "release-0.9.0"} {
		t.Run(release, func(t *testing.T) { checkFilesOfRelease(t, release) })
	}
}

func checkFilesOfRelease(t *testing.T, release string) {
	r := NewReader("testdata/" + release)
	var got strings.Builder
	for e := range r.Events(time.Time{}, time.Time{}) {
		texts := []string{e.Route, e.Context, e.Alias, e.Peer, e.Code, e.Source, e.Detail, e.Brief}
		fmt.Fprintf(&got, "%s %s %s index=%d term=%d flapping=%t %q\n", e.Time.Format(time.TimeOnly), e.Replica, e.Op, e.Index, e.Term, e.Flapping, texts)
	}
	for minute := range r.Minutes(r.First(), r.Last()) {
		for _, a := range minute.Traffic {
			fmt.Fprintf(&got, "%s %q requests=%d 4xx=%d 5xx=%d abandoned=%d\n", minute.Start.Format(time.TimeOnly), a.Host+a.Context,
				a.Requests, a.ClientErrors, a.ServerErrors, a.Abandoned)
			if a.Outcomes.Total() > 0 {
				outcomes, _ := a.Outcomes.MarshalJSON()
				fmt.Fprintf(&got, "  outcomes=%s latency=%d slow=%d\n", outcomes, a.Latency, a.Slow)
			}
			if a.Background.Total()+a.Exempt.Total() > 0 {
				background, _ := a.Background.MarshalJSON()
				exempt, _ := a.Exempt.MarshalJSON()
				fmt.Fprintf(&got, "  background=%s exempt=%s\n", background, exempt)
			}
			for _, m := range a.Moves {
				fmt.Fprintf(&got, "  moved from %q sessions=%d requests=%d first_ms=%d\n", m.Worker, m.Sessions, m.Requests, m.First)
			}
			for _, r := range a.Refusals {
				fmt.Fprintf(&got, "  refused status=%d %q requests=%d first_ms=%d\n", r.Status, []string{r.Setting, r.Rule, r.RuleID}, r.Requests, r.First)
			}
			for _, s := range a.Standouts {
				fmt.Fprintf(&got, "  %s failed=%d slow=%d slow_ms=%d\n", s.Worker, s.Failed, s.Slow, s.SlowMillis)
			}
		}
	}
	for _, n := range []int{30, 3650, 3699, 3701} {
		fmt.Fprintf(&got, "second %d: %s\n", n, describeAt(r, n))
	}
	golden.Equal(t, release, got.String())
	if warnings := r.Warnings(); len(warnings) > 0 {
		t.Errorf("warnings: %q", warnings)
	}
}
