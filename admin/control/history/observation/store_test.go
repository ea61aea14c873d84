package observation

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
)

var epoch = time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)

func second(n int) time.Time { return epoch.Add(time.Duration(n) * time.Second) }

// A script holds the observations of a replica, by second.
type script map[int][]api.Event

func lost(worker string) api.Event { return api.Event{Op: Lost, Route: worker, Detail: "refused"} }
func back(worker string) api.Event { return api.Event{Op: Back, Route: worker} }

func newTestStore(t testing.TB, dir, replica string, retention Retention) *Store {
	s := NewStore(dir, replica, retention, slog.New(slog.DiscardHandler))
	t.Cleanup(s.Close)
	return s
}

// play observes each second of a period, and writes the result.
func play(t testing.TB, s *Store, from, to int, events script) {
	t.Helper()
	for n := from; n <= to; n++ {
		list := slices.Clone(events[n])
		for i := range list {
			list[i].Time = second(n)
		}
		s.Add(second(n), list)
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
}

// describeAt returns the findings at a second, or "unknown".
func describeAt(r *Reader, n int) string {
	p := r.At(second(n))
	if len(p) == 0 {
		return "unknown"
	}
	var lines []string
	for _, f := range p.Findings() {
		lines = append(lines, Describe(&f.Event)+" ("+f.Witnesses()+")")
	}
	return strings.Join(lines, "; ")
}

func checkAt(t *testing.T, r *Reader, want map[int]string) {
	t.Helper()
	for n, text := range want {
		if got := describeAt(r, n); got != text {
			t.Errorf("second %d: %q, want %q", n, got, text)
		}
	}
}

func listOps(events func(func(api.Event) bool)) string {
	var list []string
	for e := range events {
		list = append(list, fmt.Sprintf("%d %s %s", int(e.Time.Sub(epoch).Seconds()), e.Replica, e.Op))
	}
	return strings.Join(list, ", ")
}

const w1Lost = "w1 unreachable (seen by lb1)"

func TestConditionsLastAcrossCheckpointsAndFiles(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 0, 8000, script{10: {lost("w1")}, 20: {lost("w2")}, 30: {{Op: Gone, Route: "w2"}}, 7500: {back("w1")}})
	s.Stop(second(8000), 1, "terminated")
	play(t, s, 1, 0, nil)
	if err := s.Tidy(second(8000)); err != nil {
		t.Fatal(err)
	}
	if sealed, _ := filepath.Glob(filepath.Join(dir, DirName, "*.zst")); len(sealed) != 2 {
		t.Errorf("compressed: %v", sealed)
	}
	r := NewReader(dir)
	checkAt(t, r, map[int]string{-1: "unknown", 9: "", 10: w1Lost, 25: w1Lost + "; w2 unreachable (seen by lb1)", 30: w1Lost,
		3600: w1Lost, 7499: w1Lost, 7500: "", 8000: "", 8001: "unknown"})
	if spans := r.Spans(second(0), second(9000)); len(spans) != 1 || !spans[0].To.Equal(second(8000)) {
		t.Errorf("spans: %v", spans)
	}
}

func TestKilledReplicaLeavesAGap(t *testing.T) {
	dir := t.TempDir()
	play(t, newTestStore(t, dir, "lb1", Retention{}), 0, 100, script{0: {{Op: Start}}, 10: {lost("w1")}})
	play(t, newTestStore(t, dir, "lb1", Retention{}), 200, 300, script{200: {{Op: Start}}})
	r := NewReader(dir)
	checkAt(t, r, map[int]string{100: w1Lost, 110: "unknown", 199: "unknown", 200: ""})
	if got, want := listOps(r.Events(time.Time{}, time.Time{})), "0 lb1 START, 10 lb1 LOST, 106 lb1 UNOBSERVED, 200 lb1 START"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if gaps := r.Gaps(second(0), second(300), time.Second); len(gaps) != 1 || !gaps[0].From.Equal(second(106)) || !gaps[0].To.Equal(second(200)) {
		t.Errorf("gaps: %v", gaps)
	}
}

func TestPausedReplicaLeavesAGap(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 0, 20, script{10: {lost("w1")}})
	play(t, s, 80, 90, nil)
	checkAt(t, NewReader(dir), map[int]string{20: w1Lost, 50: "unknown", 85: w1Lost})
}

// Whatever byte is damaged or ends the file, the reader says either the truth or "unknown".
func TestDamageNeverChangesAFinding(t *testing.T) {
	dir := t.TempDir()
	play(t, newTestStore(t, dir, "lb1", Retention{}), 0, 400, script{12: {lost("w1")}, 52: {back("w1")}, 252: {lost("w1")}})
	files, _ := listFiles(filepath.Join(dir, DirName))
	intact, _ := files[0].read()
	secondCheckpoint := bytes.LastIndex(intact, []byte("checkpoint")) - 50
	truth := map[int]string{5: "", 30: w1Lost, 100: "", 280: w1Lost, 390: w1Lost}
	for at := 0; at < len(intact); at += 7 {
		flipped := slices.Clone(intact)
		flipped[at] ^= 4
		for kind, content := range map[string][]byte{"flipped": flipped, "truncated": intact[:at]} {
			if err := os.WriteFile(files[0].path(), content, 0o600); err != nil {
				t.Fatal(err)
			}
			r := NewReader(dir)
			for n, want := range truth {
				got := describeAt(r, n)
				mustRecover := kind == "flipped" && at < secondCheckpoint && n == 390
				if got != want && (got != "unknown" || mustRecover) {
					t.Fatalf("%s at byte %d, second %d: %q, want %q", kind, at, n, got, want)
				}
			}
			if hasWarning := len(r.Warnings()) > 0; at < secondCheckpoint && hasWarning != (kind == "flipped") {
				t.Fatalf("%s at byte %d: warnings %q", kind, at, r.Warnings())
			}
		}
	}
}

func TestFailingDiskLeavesAGapAndKeepsTheConditions(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 0, 10, nil)
	s.current.Close()
	s.Add(second(12), []api.Event{{Op: Lost, Route: "w1", Time: second(12)}})
	if s.Flush() == nil {
		t.Fatal("no error from a closed file")
	}
	play(t, s, 40, 50, nil)
	checkAt(t, NewReader(dir), map[int]string{30: "unknown", 45: w1Lost})
}

func TestStalledDiskNeitherBlocksNorFillsTheMemory(t *testing.T) {
	s := newTestStore(t, t.TempDir(), "lb1", Retention{})
	s.diskMu.Lock()
	defer s.diskMu.Unlock()
	for n := range 2 * maxPendingItems {
		s.Add(second(n), []api.Event{{Op: Member}})
	}
	records := 0
	for _, b := range s.pending {
		records += len(b.records)
	}
	if records == 0 || records > maxPendingItems {
		t.Errorf("%d records wait", records)
	}
}

func TestClockThatIsSetBackLosesNothing(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 100, 110, script{105: {lost("w1")}})
	play(t, s, 20, 30, script{25: {back("w1")}})
	r := NewReader(dir)
	checkAt(t, r, map[int]string{22: w1Lost, 28: "", 108: w1Lost})
	if r.Warnings() != nil {
		t.Error(r.Warnings())
	}
}

func TestReplicasDisagree(t *testing.T) {
	one, other := t.TempDir(), t.TempDir()
	play(t, newTestStore(t, one, "lb1", Retention{}), 0, 100, script{10: {lost("w1")}})
	play(t, newTestStore(t, other, "lb2", Retention{}), 0, 300, script{0: {{Op: Unchecked, Route: "w1"}}, 20: {{Op: Checked, Route: "w1"}},
		40: {lost("w1")}, 200: {back("w1")}})
	r := NewReader(one, other)
	checkAt(t, r, map[int]string{15: w1Lost, 30: "w1 unreachable (seen by lb1, but not by lb2)", 50: "w1 unreachable (seen by lb1, lb2)"})
	if got, want := listOps(r.EventsOf("lb1", time.Time{}, time.Time{})), "10 lb1 LOST, 106 lb1 UNOBSERVED, 200 lb2 BACK"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func FuzzParseContents(f *testing.F) {
	f.Add(`{"t":1000,"checkpoint":{"version":1,"replica":"lb1","open":[{"t":5,"op":"LOST","route":"w1"}]}}` + "\n" +
		`{"t":2000,"events":[{"t":2000,"op":"SHUTDOWN"}],"traffic":[{"requests":3}]}` + "\n" + `{"t":90000}`)
	f.Fuzz(func(t *testing.T, text string) {
		var content []byte
		for line := range strings.SplitSeq(text, "\n") {
			content = appendLine(content, []byte(line))
		}
		for _, c := range []*contents{parseContents(content), parseContents([]byte(text))} {
			for i := range c.stretches {
				s := &c.stretches[i]
				if s.To.Before(s.From) {
					t.Errorf("a stretch from %v to %v", s.From, s.To)
				}
				Picture{"lb1": c.conditionsAt(s, s.To)}.Findings()
			}
		}
	})
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestStoreRecordsNothingBeforeItsFirstObservation(t *testing.T) {
	s := newTestStore(t, t.TempDir(), "lb1", Retention{})
	s.AddTraffic(epoch, epoch, []Traffic{{Requests: 1}})
	s.Stop(epoch, 1, "terminated")
	wantEqual(t, "queue", s.pending, nil)
}

func TestSlightlyEarlierRecordStaysInItsFile(t *testing.T) {
	s := newTestStore(t, t.TempDir(), "lb1", Retention{})
	s.Add(epoch, nil)
	s.Stop(epoch.Add(-time.Millisecond), 1, "terminated")
	mustSucceed(t, s.Flush())
	wantFiles(t, s, s.id+".obs")
}

func TestStoreStartsANewFileRightAfterAFailure(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 0, 0, nil)
	s.Close()
	s.Add(second(20), nil)
	wantEqual(t, "error", fmt.Sprint(s.Flush()), "the file is closed")
	play(t, s, 21, 21, nil)
	checkAt(t, NewReader(dir), map[int]string{20: "unknown", 21: ""})
}

func TestRunWarnsOnceOfAFailingDiskAndWritesTheRestAtItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "missing")
		var logged bytes.Buffer
		s := NewStore(dir, "lb1", Retention{}, slog.New(slog.NewTextHandler(&logged, nil)))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.Run(ctx)
		s.Add(epoch, nil)
		time.Sleep(retryDelay + time.Second)
		s.Add(second(11), nil)
		synctest.Wait()

		mustSucceed(t, os.Mkdir(dir, 0o700))
		s.Add(second(12), nil)
		synctest.Wait()
		checkAt(t, NewReader(dir), map[int]string{12: "unknown"}) // the retry is not due yet
		cancel()
		synctest.Wait()
		checkAt(t, NewReader(dir), map[int]string{12: ""})
		wantEqual(t, "open file", s.current, nil)
		if got := logged.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `msg="observations are incomplete" error="mkdir `) {
			t.Errorf("logged %q", got)
		}
	})
}

func TestRunWritesQuietlyUntilItsContextIsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, start := t.TempDir(), time.Now()
		var logged bytes.Buffer
		s := NewStore(dir, "lb1", Retention{}, slog.New(slog.NewTextHandler(&logged, nil)))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.Add(epoch, nil)
		mustSucceed(t, s.Run(ctx))
		wantEqual(t, "duration", time.Since(start), time.Minute)
		wantEqual(t, "log", logged.String(), "")
		checkAt(t, NewReader(dir), map[int]string{0: ""})
	})
}
