package observation

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
)

func TestNilReaderHasNoObservations(t *testing.T) {
	var r *Reader
	r.Refresh()
	wantEqual(t, "picture", r.At(epoch), Picture{})
	wantEqual(t, "warnings", r.Warnings(), nil)
}

func TestReaderOfAnArchiveFollowsTheObservationsNextToIt(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 0, 10, nil)
	r := NewReader(filepath.Join(dir, "archive"))
	checkAt(t, r, map[int]string{10: "", 20: "unknown"})
	play(t, s, 11, 20, script{20: {lost("w1")}})
	s.Close()
	r.Refresh()
	checkAt(t, r, map[int]string{20: w1Lost})
	wantEqual(t, "cached bytes", r.cached, r.contentsOf(r.files[0]).weight)
	wantEqual(t, "bytes before the file", r.BytesBefore(epoch), 0)
	wantEqual(t, "bytes after its start", r.BytesBefore(second(1)), r.files[0].size)
	wantEqual(t, "first record", r.First(), epoch)
}

func TestReaderWarnsOfWhatItCannotRead(t *testing.T) {
	dir := t.TempDir()
	path := putFile(t, dir, olderID+"-2.obs.zst", "not compressed")
	for place, want := range map[string]string{dir: "failed to read " + path, "invalid\x00": "failed to list the observations"} {
		r := NewReader(place)
		r.At(epoch)
		if got := r.Warnings(); len(got) != 1 || !strings.HasPrefix(got[0], want+": ") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCacheIsEmptiedWhenItHasReachedBothLimits(t *testing.T) {
	r := NewReader(t.TempDir())
	for n := range maxCachedFiles + 2 {
		r.cacheContents(file{id: fmt.Sprint(n)}, &contents{weight: maxCachedBytes})
	}
	wantEqual(t, "files", len(r.cache), 2)
	wantEqual(t, "bytes", r.cached, 2*maxCachedBytes)
	r.Refresh()
	wantEqual(t, "bytes of deleted files", r.cached, 0)
}

func TestLatestCheckpointWinsWhereFilesOverlap(t *testing.T) {
	dir := t.TempDir()
	play(t, newTestStore(t, dir, "lb1", Retention{}), 0, 310, script{10: {lost("w1")}})
	play(t, newTestStore(t, dir, "lb1", Retention{}), 200, 310, nil)
	checkAt(t, NewReader(dir), map[int]string{250: "", 305: w1Lost})
}

func TestHistoryCanBeEntirelyInTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // its clock is in the year 2000
		dir := t.TempDir()
		play(t, newTestStore(t, dir, "lb1", Retention{}), 0, 10, nil)
		wantEqual(t, "last record", NewReader(dir).Last(), second(10))
	})
}

// interruptedHistory has the observations of two replicas. lb1 is paused from second 20 to 60, and
// shuts down at 80. lb2 starts at 60, and is paused from 100 to 290.
func interruptedHistory(t *testing.T) *Reader {
	dir := t.TempDir()
	lb1, lb2 := newTestStore(t, dir, "lb1", Retention{}), newTestStore(t, dir, "lb2", Retention{})
	play(t, lb1, 0, 20, script{0: {{Op: Start, Index: 7}}})
	play(t, lb1, 60, 80, script{60: {lost("w1")}, 70: {back("w1")}})
	lb1.Stop(second(80), 9, "terminated")
	mustSucceed(t, lb1.Flush())
	play(t, lb2, 60, 100, script{60: {{Op: Start}}, 90: {{Op: Gone, Route: "w1"}}})
	play(t, lb2, 290, 300, nil)
	return NewReader(dir)
}

func TestChangesMarkBothEndsOfAPause(t *testing.T) {
	r := interruptedHistory(t)
	for period, want := range map[[2]int]string{
		{0, 60}:     "0 lb1 START, 20 lb1 UNOBSERVED, 60 lb1 UNOBSERVED, 60 lb1 LOST, 60 lb2 START",
		{75, 400}:   "80 lb1 SHUTDOWN, 90 lb2 GONE, 100 lb2 UNOBSERVED, 290 lb2 UNOBSERVED",
		{10, 30}:    "20 lb1 UNOBSERVED",
		{301, 9000}: "",
	} {
		wantEqual(t, fmt.Sprint(period), listOps(r.Changes(second(period[0]), second(period[1]))), want)
	}
	want := api.Event{Op: Unobserved, Replica: "lb1", Time: second(20), Index: 7, Position: -1, Detail: "no observations for 40s"}
	wantEqual(t, "pause", slices.Collect(r.Events(epoch, second(30)))[1], want)
	wantEqual(t, "spans", r.Spans(epoch, second(30)), []Span{{"lb1", epoch, second(20)}})
}

func TestPausesAroundTheEndOfAnHourAreListedOnce(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 0, 10, script{0: {{Op: Start}}})
	play(t, s, 3600, 3610, nil)
	play(t, s, 3650, 3660, nil)
	wantEqual(t, "changes", listOps(NewReader(dir).Changes(time.Time{}, time.Time{})),
		"0 lb1 START, 16 lb1 UNOBSERVED, 3600 lb1 UNOBSERVED, 3610 lb1 UNOBSERVED, 3650 lb1 UNOBSERVED")
}

func TestPictureAfterAStopLacksTheReplica(t *testing.T) {
	r := interruptedHistory(t)
	for op, want := range map[string][]string{Shutdown: {"lb2"}, Unobserved: {"lb2"}, Lost: {"lb1", "lb2"}} {
		wantEqual(t, op, r.After(&api.Event{Op: op, Time: second(80)}).Replicas(), want)
	}
}

func TestEventsOfAReplicaOmitOthersWhileItObserves(t *testing.T) {
	events := interruptedHistory(t).EventsOf("lb2", time.Time{}, time.Time{})
	wantEqual(t, "events", listOps(events), "60 lb2 START, 100 lb2 UNOBSERVED")
	for range events {
		break // the loop panics if the iterator continues
	}
	spans := []Span{{"lb1", epoch, second(90)}, {"lb2", second(60), second(90)}}
	wantEqual(t, "just before its start", observerOf(&api.Event{Time: second(55)}, spans, "lb2"), "lb2")
	wantEqual(t, "for an unknown replica", observerOf(&api.Event{Time: second(70)}, spans, "lb3"), "lb1")
}

func TestMinutesOverlapThePeriod(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	traffic := []Traffic{{Requests: 1}}
	s.Add(epoch, nil)
	for n := range 4 {
		s.AddTraffic(second(60*n+60), second(60*n), traffic)
	}
	mustSucceed(t, s.Flush())
	minutes := NewReader(dir).Minutes(second(60), second(120))
	wantEqual(t, "minutes", slices.Collect(minutes), []Minute{{second(60), traffic}, {second(120), traffic}})
	for range minutes {
		break // the loop panics if the iterator continues
	}
}
