package replay

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/clitest"
)

// Stepping visits the same entries and observations in both directions.
func TestStepperVisitsObservations(t *testing.T) {
	dir := historytest.Incident(t)
	a, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	s := newStepper(a, false)
	s.observations = observation.NewReader(dir)
	s.jumpTo(history.Moment{Index: 1})
	var views []string
	for ; s.problem == ""; s.Update(tea.KeyPressMsg{Code: tea.KeyRight}) {
		views = append(views, s.View().Content)
	}
	if len(views) != 16 {
		t.Fatalf("%d steps:\n%s", len(views), strings.Join(views, "\n"))
	}
	for i := len(views) - 2; i >= 0; i-- {
		s.Update(tea.KeyPressMsg{Code: tea.KeyLeft})
		if got := s.View().Content; got != views[i] {
			t.Fatalf("step %d:\n%s\nwant:\n%s", i, got, views[i])
		}
	}
	s.jumpTo(history.Moment{Time: historytest.At("21:03:30")})
	for _, want := range []string{"21:03:12", "LOST app-1 connection refused (seen by lb2) (and 2 more)", "~ app-2        load  90  unreachable"} {
		if view := s.View().Content; !strings.Contains(view, want) {
			t.Errorf("no %q in:\n%s", want, view)
		}
	}
}

func TestStepperOmitsUnlistedObservations(t *testing.T) {
	dir := historytest.Sample(t)
	historytest.Observe(t, dir, "lb1", "21:09:39").See("21:09:41", 8412, api.Event{Op: observation.Checked, Route: "app-1"})
	a, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	s := newStepper(a, false)
	s.observations = observation.NewReader(dir)
	s.jumpTo(history.Moment{Index: 8412})
	s.stepForward()
	clitest.WantText(t, s.problem, "no later changes")
	s.show(8412, nil, io.ErrUnexpectedEOF)
	clitest.WantText(t, s.problem, "unexpected EOF")
}

func TestFollowingTheLogPrintsLaterEntriesUntilItIsStopped(t *testing.T) {
	a, err := archive.OpenReader(historytest.Sample(t))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		follow := func(w io.Writer) error {
			// The first pass is empty, as if the entries were written after it.
			l := historyLog{p: cmdutil.NewEventPrinter(new(output.Streams), w), entries: a, wanted: &cmdutil.EventFilter{Workers: []string{"app-4"}}, first: 8412, last: 8410, hasEnd: true}
			return l.print(ctx, true)
		}
		clitest.WantText(t, follow(clitest.ClosedPipe()), io.ErrClosedPipe.Error())
		var output strings.Builder
		if err := follow(&output); err != nil {
			t.Error(err)
		}
		clitest.WantText(t, &output, "2026-11-24 UTC\nINDEX ...\n 8412 ... STATUS ... app-4 ...\n")
	})
}
