package corpus

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/corpusfile"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2"
)

// Each case uses HTTP/2 with prior knowledge on its own Proxy. If the connection survives, the
// marker follows as stream 9001. See testdata/h2 for the format.
func TestHTTP2Conversations(t *testing.T) {
	testenv.SkipIfShort(t)
	requireLinux(t)
	for _, c := range readFile(t, "h2") {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			r := startRig(t, c.Words, "/")
			if err := r.runH2Case(t, c); err != nil {
				t.Errorf("%s\n%v", c.Place, err)
			}
			if err := r.checkNextClient(); err != nil {
				t.Error(err)
			}
			r.stop()
		})
	}
}

func (r *rig) runH2Case(t testing.TB, c *testCase) (err error) {
	k, err := r.dial()
	if err != nil {
		return err
	}
	told := make(chan error, 1)
	k.waiting = told // stops k from reading the connection; the HTTP/2 client reads it instead
	k.sorted, k.cut = true, true
	h := k.startH2(t, told)
	defer func() {
		k.client.Close()
		h.reader.Wait()
		k.waiting = nil
		if again := k.finish(); err == nil && !c.Has("flood") {
			err = again
		}
	}()
	if !c.Has("raw") {
		if _, err := io.WriteString(k.client, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"); err != nil {
			return err
		}
		if err := corpusfile.SendFrames(h.Client, []string{"SETTINGS"}); err != nil {
			return err
		}
	}
	steps := c.Steps
	if c.Has("flood") {
		stop := k.absorbFlood()
		defer stop()
	}
	for _, s := range steps {
		var err error
		switch {
		case s.Side == corpusfile.ClientSends && c.Has("raw"):
			err = k.send(s.Text)
		case s.Side == corpusfile.ClientSends:
			err = corpusfile.SendFrames(h.Client, s.Raw)
		case s.Side == corpusfile.ClientGets:
			for _, line := range s.Raw {
				k.refused = k.refused || strings.HasSuffix(line, " refused")
				err = errors.Join(err, h.expect(line))
			}
		default:
			err = k.runStep(s)
		}
		if s.Side == corpusfile.ClientGets { // this step expected any refusal that was reported, so discard the report
			select {
			case <-told:
			default:
			}
		}
		if err != nil {
			return fmt.Errorf("at %s%s\n%w", s.Side, strings.Join(s.Raw, "\n"+string(s.Side)), err)
		}
	}
	h.Mu.Lock()
	gone := h.GoAway != nil || h.Err != nil
	h.Mu.Unlock()
	if gone || c.Has("alone") || c.Has("flood") {
		return nil
	}
	return h.checkMarker()
}

// absorbFlood responds to the requests of a flood that reach the worker.
func (k *conversation) absorbFlood() (stop func()) {
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case c := <-k.arrivals:
				c.SetDeadline(time.Now().Add(patience))
				io.WriteString(c, k.okResponse())
				c.release(true)
			case <-quit:
				return
			}
		}
	}()
	return func() { close(quit); <-done }
}

func (h *h2Client) checkMarker() error {
	h.WriteMu.Lock()
	err := h.WriteHeaders(http2.HeadersFrameParam{StreamID: 9001, BlockFragment: h.Encode(h2test.RequestFields("GET", "/marker")...), EndStream: true, EndHeaders: true})
	h.WriteMu.Unlock()
	if err == nil {
		err = h.k.expectAtWorker(markerSeen)
	}
	if err == nil {
		err = h.k.sendFromWorker("ok")
	}
	if err == nil {
		err = h.expect("9001 ok")
	}
	if err != nil {
		return fmt.Errorf("the marker: %w", err)
	}
	return nil
}

// expect waits for the outcome that line describes. For a stream, that is "1 400", "1 ok", "1 200
// body", "1 103", "1 reset", "1 refused" (a 4xx, a reset or a closed connection), "1 trailers: x:
// y" or "1 fields: …". For the connection, it is "goaway".
func (h *h2Client) expect(line string) error {
	if line == "flood" {
		return nil // checkNextClient verifies that the proxy survived
	}
	if line == "goaway" {
		h.Await(func() bool { return h.GoAway != nil })
		h.Mu.Lock()
		defer h.Mu.Unlock()
		if !h.closedByProxy() {
			return errors.New("the connection goes on")
		}
		return nil
	}
	number, want, _ := strings.Cut(line, " ")
	n, err := strconv.ParseUint(number, 10, 31)
	if err != nil {
		return fmt.Errorf("%q says nothing that is known", line)
	}
	want, text, _ := strings.Cut(want, " ")
	h.Mu.Lock()
	s := h.Stream(uint32(n))
	h.Mu.Unlock()
	status, _ := strconv.Atoi(want)
	if status >= 100 && status < 200 {
		h.Await(func() bool { return len(s.Informational) > 0 || s.Status > 0 || s.WasReset })
		h.Mu.Lock()
		defer h.Mu.Unlock()
		if len(s.Informational) == 0 || !strings.HasPrefix(s.Informational[0], want+" ") {
			return fmt.Errorf("stream %d: %+v", n, *s)
		}
		s.Informational = s.Informational[1:]
		return nil
	}
	if want == "begun" { // "begun" waits only for the response headers
		h.Await(func() bool { return s.Status > 0 || s.WasReset })
	} else {
		h.Await(func() bool { return s.Complete || s.WasReset || (h.GoAway != nil && want == "refused") })
	}
	h.Mu.Lock()
	defer h.Mu.Unlock()
	got := fmt.Errorf("stream %d: %+v, GOAWAY %t, end %t", n, *s, h.GoAway != nil, h.Err != nil)
	if len(s.Informational) > 0 {
		return got
	}
	switch {
	case want == "refused":
		if (s.Complete && s.Status >= 400 && s.Status < 500) || s.WasReset || h.closedByProxy() {
			return nil
		}
	case want == "reset":
		if s.WasReset && !s.Complete {
			return nil
		}
	case want == "begun":
		if s.Status == 200 && !s.Complete && !s.WasReset && s.Body == "" {
			return nil
		}
	case want == "ok":
		if s.Complete && s.Status == 200 && s.Body == h.k.addr {
			return nil
		}
	case want == "trailers:" && s.Complete:
		if strings.TrimSuffix(s.Trailers, "\n") == text {
			return nil
		}
	case want == "fields:" && s.Complete:
		lines := slices.DeleteFunc(strings.Split(strings.TrimSuffix(s.FieldLines, "\n"), "\n"), func(l string) bool { return strings.HasPrefix(l, "date: ") })
		slices.Sort(lines)
		if strings.Join(lines, ", ") == text {
			return nil
		}
	case status > 0 && s.Complete && s.Status == status && (text == "" || s.Body == text):
		return nil
	}
	return got
}
