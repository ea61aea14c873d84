package observation

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// A trafficParser reads the counts of a record. A week has millions, for which encoding/json needs a
// quarter of a minute. The parser knows only the usual fields in the form that json.Marshal writes, and
// leaves each other item to that package.
type trafficParser struct {
	rest      []byte
	hasFailed bool
}

// parseTraffic parses the JSON array at the start of text, and returns what follows it.
func parseTraffic(text []byte) (list []Traffic, rest []byte, ok bool) {
	list = make([]Traffic, 0, bytes.Count(text, []byte("},{"))+1)
	p := trafficParser{rest: text}
	p.expect('[')
	for p.hasItem(']') {
		list = append(list, Traffic{})
		p.readItem(&list[len(list)-1])
	}
	return list, p.rest, !p.hasFailed
}

func (p *trafficParser) readItem(t *Traffic) {
	start := p.rest
	p.readUsualItem(t)
	if !p.hasFailed {
		return
	}
	*t = Traffic{}
	decoder := json.NewDecoder(bytes.NewReader(start))
	p.hasFailed = decoder.Decode(t) != nil
	p.rest = start[decoder.InputOffset():]
}

func (p *trafficParser) readUsualItem(t *Traffic) {
	p.expect('{')
	for p.hasItem('}') {
		switch string(p.readKey()) {
		case "host":
			t.Host = string(p.readString())
		case "context":
			t.Context = string(p.readString())
		case "requests":
			t.Requests = p.readNumber()
		case "4xx":
			t.ClientErrors = p.readNumber()
		case "5xx":
			t.ServerErrors = p.readNumber()
		case "abandoned":
			t.Abandoned = p.readNumber()
		case "slow":
			t.Slow = p.readNumber()
		case "outcomes":
			p.expect('{')
			for p.hasItem('}') {
				kind := outcome.Named(string(p.readKey()))
				t.Outcomes[kind] += p.readNumber()
			}
		case "latency":
			t.Latency = make([]uint64, 0, 8)
			p.expect('[')
			for p.hasItem(']') {
				t.Latency = append(t.Latency, p.readNumber())
			}
		default:
			p.hasFailed = true
		}
	}
}

// skip reads c if that is the next byte, and reports whether it was.
func (p *trafficParser) skip(c byte) bool {
	if len(p.rest) == 0 || p.rest[0] != c {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

func (p *trafficParser) expect(c byte) {
	if !p.skip(c) {
		p.hasFailed = true
	}
}

// hasItem moves to the next item of an array or object, or past its end.
func (p *trafficParser) hasItem(end byte) bool {
	if p.hasFailed || p.skip(end) {
		return false
	}
	p.skip(',')
	return true
}

func (p *trafficParser) readKey() []byte {
	key := p.readString()
	p.expect(':')
	return key
}

// readString reads a string of ASCII characters without escapes.
func (p *trafficParser) readString() []byte {
	p.expect('"')
	length := 0
	for _, c := range p.rest {
		if c == '"' || c == '\\' || c >= utf8.RuneSelf {
			break
		}
		length++
	}
	text := p.rest[:length]
	p.rest = p.rest[length:]
	p.expect('"')
	return text
}

func (p *trafficParser) readNumber() (n uint64) {
	const maxDigits = 19 // more can overflow
	length := 0
	for _, c := range p.rest {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + uint64(c-'0')
		length++
	}
	p.rest = p.rest[length:]
	if length == 0 || length > maxDigits {
		p.hasFailed = true
	}
	return n
}
