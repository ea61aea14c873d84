package archive

import (
	"context"
	"testing"
)

// BenchmarkAppend measures the time that archiving adds to Apply, which only has to enqueue the
// entry.
func BenchmarkAppend(b *testing.B) {
	c := Config{Dir: b.TempDir(), Replica: "lb1"}
	w := New(c)
	h := newHistory()
	const lot = 10_000
	items := make([]queuedRecord, lot)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		if n%lot == 0 {
			b.StopTimer()
			for i := range items {
				items[i].Record, items[i].before, items[i].after = h.next(nthCommand(h.count))
			}
			b.StartTimer()
		}
		i := &items[n%lot]
		w.Append(i.Record, i.before, i.after)
	}
	stop()
	if err := <-ended; err != nil {
		b.Fatal(err)
	}
}

// BenchmarkWrite measures the total cost, including disk writes.
func BenchmarkWrite(b *testing.B) {
	c := Config{Dir: b.TempDir(), Replica: "lb1"}
	w := New(c)
	h := newHistory()
	const lot = 1000
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		if n%lot == 0 {
			b.StopTimer()
			for range lot {
				w.Append(h.next(nthCommand(h.count)))
			}
			b.StartTimer()
			w.drainQueue(nil)
		}
	}
	if err := w.close(); err != nil {
		b.Fatal(err)
	}
}
