package archive

import (
	"sync"
	"testing"
)

func TestSyncStopsAtTheFirstGap(t *testing.T) {
	w, h := New(Config{Dir: t.TempDir()}), newHistory()
	var running sync.WaitGroup
	running.Go(func() { _ = w.Run(t.Context()) })
	t.Cleanup(running.Wait)

	w.Append(h.next(nthCommand(0)))
	want := h.last
	if got, err := w.Sync(t.Context()); got != want || err != nil {
		t.Errorf("complete up to %d, error %v; want %d", got, err, want)
	}
	h.next(nthCommand(1))
	w.Append(h.next(nthCommand(2)))
	if got, err := w.Sync(t.Context()); got != want || err != nil {
		t.Errorf("with a gap: complete up to %d, error %v; want %d", got, err, want)
	}
}
