package corpus

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/testutil/h2test"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// h2Client sends the frames that a case describes and checks the responses.
type h2Client struct {
	*h2test.Client
	k      *conversation
	reader sync.WaitGroup
}

// startH2 starts an HTTP/2 client on k's connection, without sending the preface. The first refusal
// of each stream is reported on the refusals channel, so that a step that waits for the worker can
// fail early.
func (k *conversation) startH2(t testing.TB, refusals chan<- error) *h2Client {
	c := &h2Client{Client: h2test.NewClient(t, h2test.NewConn(k.client)), k: k}
	c.Stalled, c.IgnorePings = true, true // send nothing that the case does not describe
	reported := map[uint32]bool{}
	c.OnFrame = func(id uint32) {
		s := c.Stream(id)
		// A reset after a complete response is not a refusal.
		if reported[id] || s.Status < 400 && (!s.WasReset || s.Complete) && c.GoAway == nil {
			return
		}
		reported[id] = true
		select {
		case refusals <- fmt.Errorf("stream %d: %+v, GOAWAY %t", id, *s, c.GoAway != nil):
		default:
		}
	}
	c.reader.Go(c.ReadLoop)
	return c
}

// closedByProxy reports whether the proxy has sent GOAWAY or closed the connection. c.Mu must be
// held.
func (c *h2Client) closedByProxy() bool {
	return c.GoAway != nil || c.Err != nil && !isTimeout(c.Err)
}

// send writes the frames that lines describe. See testdata/h2 for the notation.
func (c *h2Client) send(lines []string) error {
	c.WriteMu.Lock()
	defer c.WriteMu.Unlock()
	for i := 0; i < len(lines); i++ {
		var fields []string
		line := lines[i]
		for i+1 < len(lines) && strings.HasPrefix(lines[i+1], "  ") {
			i++
			more, err := expandField(lines[i][2:])
			if err != nil {
				return err
			}
			fields = append(fields, more...)
		}
		if err := c.writeFrame(strings.Split(line, " "), c.Encode(fields...)); err != nil {
			return fmt.Errorf("%s: %w", line, err)
		}
	}
	return nil
}

// expandField unescapes a field line and repeats it if it has the form "3 x name: value".
func expandField(line string) ([]string, error) {
	line, err := unescape(line)
	if err != nil {
		return nil, err
	}
	count := 1
	if times, rest, ok := strings.Cut(line, " x "); ok {
		if count, err = strconv.Atoi(times); err != nil {
			return nil, err
		}
		line = rest
	}
	if !strings.Contains(line[min(1, len(line)):], ":") {
		return nil, fmt.Errorf("%q is not a header field", line)
	}
	return slices.Repeat([]string{line}, count), nil
}

// request returns the header block of a GET request.
func (c *h2Client) request(path string) []byte {
	return c.Encode(h2test.RequestFields("GET", path)...)
}

func (c *h2Client) writeFrame(word []string, block []byte) error {
	var id uint32
	number := func(i int) uint32 {
		if i >= len(word) {
			return 0
		}
		n, _ := strconv.ParseUint(word[i], 10, 32)
		return uint32(n)
	}
	id = number(1)
	flags := strings.Join(word, " ")
	end, last := strings.Contains(flags, " END_STREAM"), !strings.Contains(flags, " NO_END_HEADERS")
	text := func() (string, error) { // returns the payload: the words after the stream ID and optional END_STREAM
		rest := word[2:]
		if end {
			rest = rest[1:]
		}
		return unescape(strings.Join(rest, " "))
	}
	switch word[0] {
	case "HEADERS":
		return c.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block, EndStream: end, EndHeaders: last})
	case "CONTINUATION":
		return c.WriteContinuation(id, last, block)
	case "PUSH_PROMISE":
		return c.WritePushPromise(http2.PushPromiseParam{StreamID: id, PromiseID: id + 1, BlockFragment: block, EndHeaders: true})
	case "DATA":
		s, err := text()
		if err != nil {
			return err
		}
		return c.WriteData(id, end, []byte(s))
	case "RST_STREAM":
		return c.WriteRSTStream(id, http2.ErrCode(number(2)))
	case "SETTINGS":
		var list []http2.Setting
		for _, w := range word[1:] {
			k, v, _ := strings.Cut(w, "=")
			n, _ := strconv.ParseUint(k, 10, 16)
			m, _ := strconv.ParseUint(v, 10, 32)
			list = append(list, http2.Setting{ID: http2.SettingID(n), Val: uint32(m)})
		}
		return c.WriteSettings(list...)
	case "WINDOW_UPDATE":
		return c.WriteWindowUpdate(id, number(2))
	case "PRIORITY":
		return c.WritePriority(id, http2.PriorityParam{StreamDep: number(2)})
	case "FRAME": // syntax: FRAME <type> <flags> <stream> <payload>
		s, err := unescape(strings.Join(word[4:], " "))
		if err != nil {
			return err
		}
		return c.WriteRawFrame(http2.FrameType(number(1)), http2.Flags(number(2)), number(3), []byte(s))
	case "FLOOD": // syntax: FLOOD <count> <kind>
		return c.flood(int(id), word[2])
	}
	return fmt.Errorf("%s is no frame", word[0])
}

// flood writes n frames of one kind. It is not an error if the connection closes meanwhile.
func (c *h2Client) flood(n int, what string) error {
	block := []byte(nil)
	if what != "PING" && what != "SETTINGS" {
		block = c.request("/a")
	}
	for i := range n {
		id := uint32(2*i + 1)
		var err error
		switch what {
		case "RESETS":
			block = c.request("/a")
			err = c.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block, EndStream: true, EndHeaders: true})
			if err == nil {
				err = c.WriteRSTStream(id, http2.ErrCodeCancel)
			}
		case "CONTINUATIONS":
			if i == 0 {
				err = c.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block, EndStream: true})
			} else {
				err = c.WriteContinuation(1, false, []byte("\x00\x01x\x01y"))
			}
		case "EMPTY_CONTINUATIONS":
			if i == 0 {
				err = c.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block, EndStream: true})
			} else {
				err = c.WriteContinuation(1, false, nil)
			}
		case "PING":
			err = c.WritePing(false, [8]byte{1})
		case "SETTINGS":
			err = c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 65535})
		default:
			return fmt.Errorf("a flood of %s is not known", what)
		}
		if err != nil {
			return nil
		}
	}
	return nil
}

func TestHTTP2NotationEncodesFrames(t *testing.T) {
	var b bytes.Buffer
	c := &h2Client{Client: h2test.NewClient(t, h2test.NewConn(nil))}
	c.Framer = http2.NewFramer(&b, &b)
	c.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	if err := c.send([]string{"HEADERS 1 END_STREAM", "  :method: GET", "  :path: /", "  :scheme: http", "  2 x a: b c", "RST_STREAM 1 8"}); err != nil {
		t.Fatal(err)
	}
	f, err := c.ReadFrame()
	if err != nil {
		t.Fatal(err)
	}
	m, ok := f.(*http2.MetaHeadersFrame)
	if !ok || m.PseudoValue("method") != "GET" || len(m.RegularFields()) != 2 || m.RegularFields()[1].Value != "b c" || !m.StreamEnded() {
		t.Errorf("a frame came back as %v", f)
	}
	if f, err = c.ReadFrame(); err != nil || f.Header().Type != http2.FrameRSTStream {
		t.Errorf("a frame came back as %v, %v", f, err)
	}
	if err := c.send([]string{"NOTHING 1"}); err == nil {
		t.Error("a frame of no type was written")
	}
}
