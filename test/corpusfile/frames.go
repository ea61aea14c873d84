package corpusfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/test/h2test"
	"golang.org/x/net/http2"
)

// SendFrames writes the frames that lines describe. See proxy/corpus/testdata/h2 for the notation.
func SendFrames(c *h2test.Client, lines []string) error {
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
		if err := writeFrame(c, strings.Split(line, " "), c.Encode(fields...)); err != nil {
			return fmt.Errorf("%s: %w", line, err)
		}
	}
	return nil
}

// expandField unescapes a field line and repeats it if it has the form "3 x name: value".
func expandField(line string) ([]string, error) {
	line, err := Unescape(line)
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

func writeFrame(c *h2test.Client, word []string, block []byte) error {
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
		return Unescape(strings.Join(rest, " "))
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
		s, err := Unescape(strings.Join(word[4:], " "))
		if err != nil {
			return err
		}
		return c.WriteRawFrame(http2.FrameType(number(1)), http2.Flags(number(2)), number(3), []byte(s))
	case "FLOOD": // syntax: FLOOD <count> <kind>
		return flood(c, int(id), word[2])
	}
	return fmt.Errorf("%s is no frame", word[0])
}

// flood writes n frames of one kind. It is not an error if the connection closes meanwhile.
func flood(c *h2test.Client, n int, what string) error {
	block := []byte(nil)
	if what != "PING" && what != "SETTINGS" {
		block = c.Encode(h2test.RequestFields("GET", "/a")...)
	}
	for i := range n {
		id := uint32(2*i + 1)
		var err error
		switch what {
		case "RESETS":
			block = c.Encode(h2test.RequestFields("GET", "/a")...)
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
