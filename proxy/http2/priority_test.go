package http2

import (
	"encoding/binary"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

func TestReadPriority(t *testing.T) {
	for value, want := range map[string]priority{
		"": {3, true}, "u=0": {0, true}, "u=7, i": {7, false}, "i,u=1": {1, false}, "u=5, i=?0": {5, true}, "i=?1": {3, false},
		"u=8": {3, true}, "u=-1": {3, true}, "u": {3, true}, "u=10": {3, true}, "x=1,  u=2 ,y": {2, true}, ",,": {3, true},
	} {
		o := defaultPriority
		if o.parse([]byte(value)); o != want {
			t.Errorf("%q: %+v", value, o)
		}
	}
}

// Streams share the connection window in order of urgency. Streams of equal urgency are sent
// sequentially, unless they are incremental or have no priority signal, in which case they are
// interleaved.
func TestStreamsAreScheduledByPriority(t *testing.T) {
	for name, c := range map[string]struct {
		priorities [3]string // Priority fields of streams 3, 5 and 7; "" if absent
		update     string    // value of a PRIORITY_UPDATE frame for stream 7; "" if none is sent
		want       string    // expected order of the DATA frames, one digit (stream ID) per frame
	}{
		"urgency":          {[3]string{"u=5", "u=1", "u=3"}, "", "555777333"},
		"one by one":       {[3]string{"u=2", "u=2", "u=2"}, "", "333555777"},
		"turns":            {[3]string{"u=2, i", "u=2, i", "u=2, i"}, "", "357357357"},
		"nothing said":     {[3]string{}, "", "357357357"},
		"urgent, by turns": {[3]string{"u=6", "u=1, i", "i, u=1"}, "", "575757333"},
		// Streams 3 and 7 are both sequential, so until stream 3 has finished, it also sends
		// whenever it is stream 7's turn.
		"some by turns":  {[3]string{"u=3", "u=3, i", "u=3"}, "", "353375757"},
		"changed":        {[3]string{"u=3", "u=3", "u=3"}, "u=0", "777333555"},
		"changed, later": {[3]string{"u=3", "u=3", "u=3"}, "u=6", "333555777"},
	} {
		t.Run(name, func(t *testing.T) {
			runInBubble(t, func(t *testing.T) {
				p := connect(t, Config{}, streamWindow(1<<30))
				go reply(p.openRequest(1, true), defaultWindow)
				synctest.Wait()
				for i, priority := range c.priorities {
					var fields []string
					if priority != "" {
						fields = []string{"priority: " + priority}
					}
					go reply(p.openRequest(uint32(2*i+3), true, fields...), 3*maxData)
					synctest.Wait()
				}
				if c.update != "" {
					p.frames.WriteRawFrame(http2.FrameType(kindPriorityUpdate), 0, 0, append(binary.BigEndian.AppendUint32(nil, 7), c.update...))
				}
				p.got()
				sent := ""
				for range c.want {
					p.grantWindow(0, maxData)
					for _, line := range p.got() {
						sent += line[:1]
					}
				}
				if sent != c.want {
					t.Errorf("the order is %s, want %s", sent, c.want)
				}
				p.checkAccounting()
			})
		})
	}
}

func TestStalledStreamDoesNotBlockOthers(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{}, streamWindow(10))
		stalled := p.openRequest(1, true, "priority: u=0")
		go reply(stalled, 20)
		p.want("1 :status=200", "1 10 bytes")
		for id := uint32(3); id < 2003; id += 2 {
			go reply(p.openRequest(id, true, "priority: u=7"), 10)
			if got := strings.Join(p.got(), " "); !strings.HasSuffix(got, " 10 bytes, end") {
				t.Fatalf("%q", got)
			}
			if id%100 == 1 {
				p.grantWindow(0, 1000)
			}
		}
		p.grantWindow(1, 10)
		p.want("1 10 bytes, end")
		p.checkAccounting()
	})
}

// The output queue is bounded even if the client reads slowly.
func TestOutputIsBounded(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{}, streamWindow(1<<30))
		p.grantWindow(0, 1<<30)
		p.slow = time.Second
		for id := uint32(1); id < 41; id += 2 {
			go reply(p.openRequest(id, true), 200_000)
		}
		for {
			synctest.Wait()
			p.Conn.mu.Lock()
			left, waits := len(p.streams), p.queuedBytes()
			p.Conn.mu.Unlock()
			if waits > 2*maxQueuedOutput {
				t.Fatalf("%d bytes wait", waits)
			}
			if left == 0 {
				break
			}
			time.Sleep(p.slow)
		}
		p.End()
		size := 0
		p.forEachFrame(func(f http2.Frame) {
			if d, ok := f.(*http2.DataFrame); ok {
				size += len(d.Data())
			}
		})
		if size != 20*200_000 {
			t.Errorf("%d bytes came", size)
		}
	})
}
