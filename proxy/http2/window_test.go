package http2

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/proxy/internal/windowbudget"
	"golang.org/x/net/http2"
	"pgregory.net/rapid"
)

// An uploader sends an endless request body over a link with a fixed round-trip time and rate.
type uploader struct {
	*testClient
	stream    *Stream
	roundTrip time.Duration
	room      map[uint32]int // the send windows, by stream
	unseen    []creditInFlight
	sent      int
}

type creditInFlight struct {
	arrives time.Time
	stream  uint32
	bytes   int
}

func startUpload(t *testing.T, budget *windowbudget.Budget, roundTrip time.Duration) *uploader {
	u := &uploader{testClient: connect(t, Config{Windows: budget}), roundTrip: roundTrip, room: map[uint32]int{0: ConnWindow, 1: StreamWindow}}
	time.Sleep(roundTrip)
	u.frames.WriteSettingsAck()
	u.stream = u.openRequest(1, false)
	return u
}

// run uploads at up to 50 MB/s for the given time, and returns the rate in MB/s. The worker reads the
// given number of bytes per millisecond.
func (u *uploader) run(d time.Duration, workerRate int) float64 {
	const linkRate = 50_000 // per millisecond
	before, buffer := u.sent, make([]byte, workerRate)
	for range d / time.Millisecond {
		for len(u.unseen) > 0 && !u.unseen[0].arrives.After(time.Now()) {
			u.room[u.unseen[0].stream] += u.unseen[0].bytes
			u.unseen = u.unseen[1:]
		}
		for left := min(linkRate, u.room[0], u.room[1]); left > 0; left -= maxFrame {
			n := min(left, maxFrame)
			u.data(1, false, n)
			u.room[0], u.room[1], u.sent = u.room[0]-n, u.room[1]-n, u.sent+n
		}
		if n, _ := u.stream.Buffered(); n > 0 && workerRate > 0 {
			if _, err := u.stream.Read(buffer, time.Time{}); err != nil {
				u.t.Fatal(err)
			}
		}
		synctest.Wait()
		u.forEachFrame(func(f http2.Frame) {
			if update, ok := f.(*http2.WindowUpdateFrame); ok {
				u.unseen = append(u.unseen, creditInFlight{time.Now().Add(u.roundTrip), update.StreamID, int(update.Increment)})
			}
		})
		time.Sleep(time.Millisecond)
	}
	u.checkAccounting()
	return float64(u.sent-before) / d.Seconds() / 1e6
}

func TestWindowGrowsUntilTheLinkIsFull(t *testing.T) {
	for _, x := range []struct {
		roundTrip  time.Duration
		workerRate int
		wantRate   float64
		maxWindow  int
	}{
		{50 * time.Millisecond, 100_000, 49, 8 << 20},
		{time.Millisecond, 100_000, 49, 256 << 10},
		{50 * time.Millisecond, 1000, 0.9, 256 << 10}, // the worker is the limit
	} {
		runInBubble(t, func(t *testing.T) {
			budget := windowbudget.New(256<<20, false)
			u := startUpload(t, budget, x.roundTrip)
			u.run(300*time.Millisecond, x.workerRate)
			if rate := u.run(500*time.Millisecond, x.workerRate); rate < x.wantRate || u.stream.body.window > x.maxWindow {
				t.Errorf("%+v: %.1f MB/s with a window of %d bytes", x, rate, u.stream.body.window)
			}
			u.data(1, true, 0)
			if n, _ := u.stream.Buffered(); n > 0 {
				u.stream.Read(make([]byte, n), time.Time{})
			}
			if used := budget.Used(); used != 0 {
				t.Errorf("%+v: after the upload, %d bytes remain borrowed", x, used)
			}
			reply(u.stream, 0)
		})
	}
}

// A slow worker's socket accepts nothing for a while, and then a large amount at once.
func TestWindowDoesNotGrowForAWorkerThatReadsInBursts(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		const burst = 1 << 20
		u := startUpload(t, windowbudget.New(256<<20, false), 50*time.Millisecond)
		piece := make([]byte, 32<<10)
		for range 10 {
			u.run(200*time.Millisecond, 0)
			buffered, _ := u.stream.Buffered()
			for range min(burst, buffered) / len(piece) {
				if _, err := u.stream.Read(piece, time.Time{}); err != nil {
					t.Fatal(err)
				}
			}
		}
		if window := u.stream.body.window; window < burst || window > 4*burst {
			t.Errorf("the window has %d bytes for bursts of %d", window, burst)
		}
		u.stream.Close(Cancel)
	})
}

func TestWindowsOfOneConnectionHaveALimit(t *testing.T) {
	for budget, want := range map[*windowbudget.Budget]int{
		windowbudget.New(1<<30, false): 16 << 20, windowbudget.New(0, false): 256 << 10, nil: 1 << 20,
	} {
		c := newConn(Config{Windows: budget})
		first, second := c.newStream(1), c.newStream(3)
		for range 20 {
			c.growWindow(first)
		}
		for range 20 {
			c.growWindow(second)
		}
		if first.body.window != want || second.body.window > 2*StreamWindow {
			t.Errorf("the windows have %d and %d bytes, want %d and no more than %d", first.body.window, second.body.window, want, 2*StreamWindow)
		}
	}
}

func TestStalledUploadsStayWithinTheBudget(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		const limit, count = 8 << 20, 40
		budget, buffered := windowbudget.New(limit, false), 0
		var stalled []*uploader
		for range count {
			u := startUpload(t, budget, 50*time.Millisecond)
			u.run(150*time.Millisecond, 100_000)
			u.run(100*time.Millisecond, 0)
			n, _ := u.stream.Buffered()
			stalled, buffered = append(stalled, u), buffered+n
		}
		if buffered < limit || buffered > limit+count*(StreamWindow+windowbudget.FreeGrowth) {
			t.Errorf("%d bytes are buffered", buffered)
		}
		other := startUpload(t, budget, 50*time.Millisecond)
		if rate := other.run(time.Second, 100_000); rate < 4 {
			t.Errorf("another upload reaches %.1f MB/s", rate)
		}
		for _, u := range append(stalled, other) {
			u.stream.Close(Cancel)
		}
		if used := budget.Used(); used != 0 {
			t.Errorf("%d bytes remain borrowed", used)
		}
	})
}

func TestBodyBufferReturnsWhatWasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b bodyBuffer
		var want bytes.Buffer
		next := 0
		for _, size := range rapid.SliceOfN(rapid.SampledFrom([]int{1, 1000, maxFrame, maxFrame, maxFrame, maxFrame, -1, -20_000, -100_000}), 30, 100).Draw(t, "steps") {
			data := make([]byte, max(size, -size))
			if size > 0 {
				for i := range data {
					next++
					data[i] = byte(next ^ next>>8 ^ next>>16)
				}
				b.write(data)
				want.Write(data)
			} else if n := b.read(data); !bytes.Equal(data[:n], want.Next(len(data))) {
				t.Fatalf("a read of %d bytes returned %d other ones", len(data), n)
			}
			if b.unread() != want.Len() {
				t.Fatalf("%d bytes are unread, want %d", b.unread(), want.Len())
			}
		}
		b.free()
	})
}

func TestDelayedPrefaceDoesNotMakeANearbyClientDistant(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		u := startUpload(t, windowbudget.New(256<<20, false), 200*time.Millisecond)
		u.roundTrip = time.Millisecond
		if rate := u.run(100*time.Millisecond, 100_000); rate < 45 || u.stream.body.window > 256<<10 {
			t.Errorf("%.1f MB/s with a window of %d bytes", rate, u.stream.body.window)
		}
		reply(u.stream, 0)
	})
}

func TestStrictBudgetCoversAllGrowth(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		budget := windowbudget.New(1<<20, true)
		u := startUpload(t, budget, 50*time.Millisecond)
		u.run(300*time.Millisecond, 100_000)
		if growth := u.stream.body.window - StreamWindow; growth == 0 || int64(growth) != budget.Used() {
			t.Errorf("the window has grown by %d bytes, of which %d are borrowed", growth, budget.Used())
		}
		reply(u.stream, 0)
	})
}
