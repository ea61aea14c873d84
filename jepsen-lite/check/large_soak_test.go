//go:build soak

package check

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/raftnode/archive"
)

// A 20-minute run is checked within a minute and within the memory of a small host. Time and memory
// grow about linearly with the length of the history.
func TestSoakLargeRecord(t *testing.T) {
	for _, seconds := range []int{300, 600, 1200} {
		dir := t.TempDir()
		writeLargeRun(t, dir, seconds)
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		began := time.Now()
		r, err := Load(dir)
		if err != nil {
			t.Fatal(err)
		}
		loaded := time.Since(began)
		verdicts := All(r)
		judged := time.Since(began) - loaded
		runtime.GC()
		runtime.ReadMemStats(&after)
		t.Logf("%d s, %d operations, %d entries: read in %.1f s, judged in %.1f s, %d MiB", seconds, len(r.Operations), len(r.Log),
			loaded.Seconds(), judged.Seconds(), (after.HeapAlloc-before.HeapAlloc)/mib)
		for _, v := range verdicts {
			if v.Result != Held && v.Result != LeftOut {
				t.Errorf("%s: %s, %s: %.300q", v.Check, v.Result, v.Looked, v.Findings)
			}
		}
		runtime.KeepAlive(r)
	}
}

// writeLargeRun records a run with 400 requests, 100 messages and 39 reads per second.
func writeLargeRun(t *testing.T, dir string, seconds int) {
	s := newRunBuilder()
	record, err := history.Create(dir, history.About{For: time.Duration(seconds) * time.Second, Replicas: 3, Began: s.clock})
	if err != nil {
		t.Fatal(err)
	}
	write := func() {
		for _, o := range s.history {
			record.Add(o)
		}
		s.history = s.history[:0]
	}
	for i := range 10 {
		s.addMessage(fmt.Sprintf("a%d", 11+i), "CONFIG", "lb1")
	}
	s.addSince(1, history.Operation{Kind: history.Recovery, What: history.LeaderAgain})
	for n := range seconds * 100 {
		second := s.clock
		at := func(o *history.Operation, ms int) {
			o.Began, o.Ended = second.Add(time.Duration(ms)*time.Millisecond), second.Add(time.Duration(ms+3)*time.Millisecond)
		}
		worker, app := fmt.Sprintf("a%d", 11+n%10), n/40*10+n%10
		via := fmt.Sprintf("lb%d", 1+n%3)
		at(s.addMessage(worker, []string{"ENABLE", "DISABLE", "STOP", "REMOVE"}[n/10%4]+fmt.Sprintf(" /%s-%d", worker, app), via), 1)
		for i := range 4 {
			o := s.addRequest(fmt.Sprintf("user%d", n*4%20+i), []string{"GET /shop/", "POST /shop/echo"}[i/3], via, "8F3A.w1", "w1")
			o.ID = fmt.Sprintf("user%d-%d", n*4%20+i, n)
			last(s.history).ID = o.ID
			at(o, 2+i)
			at(last(s.history), 2+i)
		}
		if n%10 == 0 {
			for _, w := range []string{"w1", "w2", "w3", worker} {
				s.addRead(w, via, infoView(s.state.Node(fsm.JVMRoute(w))))
				at(last(s.history), 6)
			}
		}
		s.clock = second.Add(10 * time.Millisecond)
		if n%1000 == 0 {
			write()
		}
	}
	s.add(history.Operation{Kind: history.End})
	write()
	if err := record.Close(); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		w := archive.New(archive.Config{Dir: filepath.Join(dir, name, "archive"), Replica: name})
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- w.Run(ctx) }()
		state := fsm.New()
		for i, r := range s.log {
			next, _, err := fsm.Apply(state, r.Entry)
			if err != nil {
				t.Fatal(err)
			}
			r.Hash = next.Hash()
			w.Append(r, state, next)
			state = next
			if i%10_000 == 0 {
				time.Sleep(100 * time.Millisecond) // let the archive writer drain its bounded queue
			}
		}
		stop()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	}
}
