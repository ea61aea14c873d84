package observation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// copyFrom copies what a store lacks at a second, and reports whether there was anything.
func copyFrom(t *testing.T, peer, s *Store, n int) bool {
	t.Helper()
	inventory, err := s.Inventory(second(n))
	if err != nil {
		t.Fatal(err)
	}
	list, err := peer.Supplements(inventory)
	if err != nil {
		t.Fatal(err)
	}
	hasGrown, err := s.Merge(list)
	if err != nil {
		t.Fatal(err)
	}
	if hasGrown != (len(list) > 0) {
		t.Errorf("%d supplements, but grown: %t", len(list), hasGrown)
	}
	return hasGrown
}

func tidy(t *testing.T, s *Store, n int) {
	t.Helper()
	if err := s.Tidy(second(n)); err != nil {
		t.Fatal(err)
	}
}

func TestObservationsOutliveTheirHost(t *testing.T) {
	last := t.TempDir()
	lb1, lb2, lb3 := newTestStore(t, t.TempDir(), "lb1", Retention{}), newTestStore(t, t.TempDir(), "lb2", Retention{}), newTestStore(t, last, "lb3", Retention{})
	play(t, lb1, 0, 100, script{10: {lost("w1")}})
	copyFrom(t, lb1, lb2, 100)
	play(t, lb1, 101, 4000, script{200: {back("w1")}, 3900: {lost("w1")}})
	tidy(t, lb1, 4000)
	tidy(t, lb2, 4000) // it compresses its incomplete copy
	if !copyFrom(t, lb1, lb2, 4000) || copyFrom(t, lb1, lb2, 4000) || copyFrom(t, lb2, lb1, 4000) {
		t.Error("the second copy must transfer the rest, and further ones nothing")
	}
	copyFrom(t, lb2, lb3, 4000)
	checkAt(t, NewReader(last), map[int]string{50: w1Lost, 300: "", 3950: w1Lost})
}

func TestMergeIgnoresInvalidSupplements(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 0, 10, nil)
	const id = "1795554000000-0000abcd"
	big := make([]byte, maxFileBytes+1)
	hasGrown, err := s.Merge([]Supplement{{"../outside", 0, big[:9]}, {s.id, 0, big[:9999]}, {id, 5, big[:9]}, {id, -1, big[:9]}, {id, 0, big}})
	files, _ := os.ReadDir(filepath.Join(dir, DirName))
	if hasGrown || err != nil || len(files) != 1 {
		t.Errorf("grown %t, %v, %v", hasGrown, err, files)
	}
}

func TestRetentionDeletesTheOldestForGood(t *testing.T) {
	const hour = 3600
	for name, retention := range map[string]Retention{"age": {MaxAge: 2 * time.Hour}, "size": {MaxBytes: 12_000}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			peer, s := newTestStore(t, t.TempDir(), "lb1", Retention{}), newTestStore(t, dir, "lb2", retention)
			play(t, peer, 0, 6*hour+200, script{10: {lost("w1")}})
			copyFrom(t, peer, s, 0)
			tidy(t, s, 6*hour+200)
			checkAt(t, NewReader(dir), map[int]string{hour + 100: "unknown", 5*hour + 100: w1Lost})
			if copyFrom(t, peer, s, 6*hour+200) {
				t.Error("the deleted files were copied again")
			}
		})
	}
}

func TestClockThatIsAheadNeitherDeletesNorHidesObservations(t *testing.T) {
	const decades = 25 * 365 * 24 * 3600
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{MaxAge: 7 * 24 * time.Hour})
	play(t, s, -decades, -decades+100, script{-decades + 10: {lost("w1")}})
	play(t, s, decades, decades+10, nil)
	tidy(t, s, decades+10)
	r := NewReader(dir)
	checkAt(t, r, map[int]string{-decades + 50: w1Lost})
	if last := r.Last(); !last.Equal(second(-decades + 100)) {
		t.Errorf("the history ends at %v", last)
	}
}

func TestSupplementsHaveWholeLinesAndALimitedSize(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	putFile(t, dir, olderID+".obs", "a\nb\nincomplete")
	putFile(t, dir, newerID+".obs", strings.Repeat("\n", maxSupplementBytes))
	list, err := s.Supplements(Inventory{})
	if err != nil || len(list) != 1 || list[0].ID != newerID || !IsPartial(list) {
		t.Errorf("%d supplements, want only the newest; error %v", len(list), err)
	}
	list, err = s.Supplements(Inventory{Sizes: map[string]int64{olderID: 2, newerID: -1}})
	mustSucceed(t, err)
	wantEqual(t, "supplements", list, []Supplement{{olderID, 2, []byte("b\n")}})
}

func TestMergeIgnoresKnownContentAndDeletesADamagedCopy(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	putFile(t, dir, olderID+"-2.obs.zst", "not compressed")
	hasGrown, err := s.Merge([]Supplement{{olderID, 0, []byte("a\n")}})
	mustSucceed(t, err)
	wantEqual(t, "grown", hasGrown, false)
	_, err = s.Merge([]Supplement{{olderID, 2, []byte("b\n")}})
	mustSucceed(t, err)
	wantFiles(t, s)
}

func TestMergeReportsWhatItCannotCreate(t *testing.T) {
	dir := t.TempDir()
	putFile(t, dir, olderID+".obs/obstacle", "")
	for op, dataDir := range map[string]string{"open": dir, "mkdir": filepath.Join(dir, "missing")} {
		_, err := newTestStore(t, dataDir, "lb1", Retention{}).Merge([]Supplement{{olderID, 0, []byte("a\n")}})
		wantPathError(t, err, op)
	}
}

func TestSizeLimitSparesTheCurrentFile(t *testing.T) {
	s := newTestStore(t, t.TempDir(), "lb1", Retention{MaxBytes: 1})
	play(t, s, 0, 10, nil)
	tidy(t, s, 10)
	wantFiles(t, s, s.id+".obs")
}
