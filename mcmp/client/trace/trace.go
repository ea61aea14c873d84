// Package trace parses recorded MCMP conversations ("#! mcmp-trace 1") for tests. It rejects a
// damaged file rather than guessing its contents.
//
//	#! mcmp-trace 1
//	# title: first registration
//	+0.000 B1/1 open
//	+0.002 B1/1 > 4                 four bytes from the worker
//	|ab\r\n
//	+0.003 B1/1 < 2 until +0.005    two bytes from the balancer, the last at 0.005
//	|ok
//	+1.000 note worker killed
//	+1.100 B1/1 close worker
package trace

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

const magic = "#! mcmp-trace 1"

// Trace is one recording.
type Trace struct {
	Header map[string]string // title, worker, balancer, period, shows
	Events []Event           // in file order, which is chronological
}

// Kind is the type of an Event.
type Kind string

const (
	Note    Kind = "note"    // an external event, described by Text
	Open    Kind = "open"    // the worker opened a connection
	Refused Kind = "refused" // the connection was refused
	Sent    Kind = ">"       // the worker sent Data to the balancer
	Got     Kind = "<"       // the balancer sent Data to the worker
	Close   Kind = "close"   // the side in Who sent FIN
	Reset   Kind = "reset"   // the side in Who sent RST or wrote to a closed connection
)

// Event is one entry of a recording.
type Event struct {
	At    time.Duration // time since the first event
	Until time.Duration // for Sent and Got, the time of the last byte; defaults to At
	Kind  Kind
	Peer  string // an MCMP listener (B1, B2, F1), a traffic listener (D1) or a worker's connector (W1)
	Conn  int    // number of the connection to Peer, starting at 1
	Who   string // for Close and Reset: "worker" or "balancer"
	Text  string // for Note
	Data  []byte // for Sent and Got
}

// Exchange is one block of data from the side that opened the connection, and everything received
// before its next block.
type Exchange struct {
	At      time.Duration
	Peer    string
	Conn    int
	Request []byte
	Answer  []byte // nil if there was no reply
}

// Exchanges returns the exchanges with the peers whose name starts with prefix, in request order.
func (t *Trace) Exchanges(prefix string) []Exchange {
	type key struct {
		peer string
		conn int
	}
	var list []Exchange
	last := make(map[key]int)
	for _, e := range t.Events {
		if (e.Kind != Sent && e.Kind != Got) || !strings.HasPrefix(e.Peer, prefix) {
			continue
		}
		k := key{e.Peer, e.Conn}
		if e.Kind == Sent {
			last[k] = len(list)
			list = append(list, Exchange{At: e.At, Peer: e.Peer, Conn: e.Conn, Request: e.Data})
		} else if i, ok := last[k]; ok {
			list[i].Answer = append(list[i].Answer, e.Data...)
		}
	}
	return list
}

// Parse reads a complete recording. Errors include the line number.
func Parse(r io.Reader) (*Trace, error) {
	t := &Trace{Header: make(map[string]string)}
	want := 0 // payload bytes still expected for the current event
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	n := 0
	for lines.Scan() {
		n++
		line := lines.Text()
		var err error
		switch {
		case n == 1:
			if line != magic {
				err = fmt.Errorf("want %q", magic)
			}
		case strings.HasPrefix(line, "|"):
			want, err = t.parsePayload(line[1:], want)
		case want > 0:
			err = fmt.Errorf("%d bytes of payload missing before this line", want)
		case strings.HasPrefix(line, "#"):
			err = t.parseHeader(line)
		default:
			want, err = t.parseEvent(line)
		}
		if err != nil {
			return nil, fmt.Errorf("mcmp-trace line %d: %w", n, err)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("mcmp-trace line %d: %w", n+1, err)
	}
	if n == 0 {
		return nil, fmt.Errorf("mcmp-trace line 1: want %q", magic)
	}
	if want > 0 {
		return nil, fmt.Errorf("mcmp-trace line %d: %d bytes of payload missing at the end", n, want)
	}
	return t, nil
}

func (t *Trace) parseHeader(line string) error {
	key, value, ok := strings.Cut(strings.TrimPrefix(line, "# "), ": ")
	if !ok || len(t.Events) > 0 {
		return fmt.Errorf("want a header before the events, got %q", line)
	}
	t.Header[key] = value
	return nil
}

// parsePayload appends one escaped line to the last event and returns the number of bytes still
// expected.
func (t *Trace) parsePayload(piece string, want int) (int, error) {
	data, err := unescape(piece)
	if err != nil {
		return 0, err
	}
	if want == 0 || len(data) > want {
		return 0, fmt.Errorf("%d bytes of payload where %d are expected", len(data), want)
	}
	e := &t.Events[len(t.Events)-1]
	e.Data = append(e.Data, data...)
	return want - len(data), nil
}

// parseEvent parses a "+SECONDS ..." line and returns the length of the payload that follows.
func (t *Trace) parseEvent(line string) (int, error) {
	seconds, rest, _ := strings.Cut(line, " ")
	at, err := parseOffset(seconds)
	if err != nil {
		return 0, err
	}
	e := Event{At: at, Until: at}
	if text, ok := strings.CutPrefix(rest, "note "); ok {
		e.Kind, e.Text = Note, text
		t.Events = append(t.Events, e)
		return 0, nil
	}
	words := strings.Fields(rest)
	if len(words) < 2 {
		return 0, fmt.Errorf("want PEER/N and what happened, got %q", line)
	}
	peer, conn, _ := strings.Cut(words[0], "/")
	e.Conn, err = strconv.Atoi(conn)
	if err != nil || peer == "" || e.Conn < 1 {
		return 0, fmt.Errorf("want PEER/N, got %q", words[0])
	}
	e.Peer, e.Kind = peer, Kind(words[1])
	size := 0
	words = words[2:]
	namesSide := len(words) == 1 && (words[0] == "worker" || words[0] == "balancer")
	hasUntil := len(words) == 3 && words[1] == "until"
	hasSize := len(words) == 1 || hasUntil
	switch {
	case (e.Kind == Open || e.Kind == Refused) && len(words) == 0:
	case (e.Kind == Close || e.Kind == Reset) && namesSide:
		e.Who = words[0]
	case (e.Kind == Sent || e.Kind == Got) && hasSize:
		size, err = strconv.Atoi(words[0])
		if err != nil || size < 1 {
			return 0, fmt.Errorf("want a number of bytes, got %q", words[0])
		}
		if hasUntil {
			if e.Until, err = parseOffset(words[2]); err != nil {
				return 0, err
			}
		}
	default:
		return 0, fmt.Errorf("no such event: %q", line)
	}
	t.Events = append(t.Events, e)
	return size, nil
}

func parseOffset(word string) (time.Duration, error) {
	digits, ok := strings.CutPrefix(word, "+")
	d, err := time.ParseDuration(digits + "s")
	if !ok || err != nil || d < 0 {
		return 0, fmt.Errorf("want +SECONDS, got %q", word)
	}
	return d, nil
}

// unescape decodes the escapes \r, \n, \t, \\ and \xNN.
func unescape(s string) ([]byte, error) {
	var b bytes.Buffer
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			b.WriteByte(s[i])
			continue
		}
		i++
		if i == len(s) {
			return nil, fmt.Errorf("lone backslash at the end of %q", s)
		}
		switch s[i] {
		case 'r':
			b.WriteByte('\r')
		case 'n':
			b.WriteByte('\n')
		case 't':
			b.WriteByte('\t')
		case '\\':
			b.WriteByte('\\')
		case 'x':
			if i+3 > len(s) {
				return nil, fmt.Errorf("short \\x in %q", s)
			}
			v, err := strconv.ParseUint(s[i+1:i+3], 16, 8)
			if err != nil {
				return nil, fmt.Errorf("bad \\x in %q", s)
			}
			b.WriteByte(byte(v))
			i += 2
		default:
			return nil, fmt.Errorf("unknown escape \\%c in %q", s[i], s)
		}
	}
	return b.Bytes(), nil
}
