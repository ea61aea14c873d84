package observation

import "testing"

// A replica in a crash loop writes a file for each start, and every query needs all files of an hour.
func TestManySmallFilesAreParsedOnce(t *testing.T) {
	dir := t.TempDir()
	for n := range 2 * maxCachedFiles {
		s := newTestStore(t, dir, "lb1", Retention{})
		play(t, s, 20*n, 20*n+10, nil)
		s.Close()
	}
	r := NewReader(dir)
	first := r.contentsOf(r.files[0])
	r.At(second(3000))
	if r.contentsOf(r.files[0]) != first {
		t.Error("the file was parsed again")
	}
}
