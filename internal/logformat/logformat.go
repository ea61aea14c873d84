// Package logformat parses access log formats in the syntax of Apache httpd's LogFormat directive.
// Configuration validation and the access log share it.
package logformat

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// A Field identifies the value that an Item logs.
type Field uint8

// The fields. The directives table maps httpd's syntax to them.
const (
	None Field = iota
	Client
	Peer
	LocalAddress
	Port
	PeerPort
	Host
	User
	RequestLine
	Method
	Path
	Query
	Protocol
	Status
	BodyBytes
	BodyBytesOrHyphen
	BytesReceived
	BytesSent
	BytesTransferred
	Duration       // in units of Item.Unit
	Time           // in the Common Log Format
	TimeLayout     // formatted with the Go layout in Item.Arg
	UnixTime       // in units of Item.Unit
	SecondFraction // in units of Item.Unit
	RequestHeader  // named by Item.Arg, like the next two
	ResponseHeader
	Cookie
	Referer
	UserAgent
	ConnectionStatus
	ProcessID
	RequestID
	Balancer
	Worker
	SessionRoute
	RouteChanged
	TLSVersion
	TLSCipher
	TLSServerName
	Hyphen
)

// An Item is literal text followed by a field.
type Item struct {
	Text  string
	Field Field
	Arg   string
	Unit  time.Duration
	AtEnd bool // a time field logs the end of the request instead of its start

	statuses []int // if not empty, the field is logged only for these statuses
	negated  bool  // the field is logged for all other statuses instead
}

// AppliesTo reports whether the field is logged for a response status. If not, a hyphen replaces it.
func (it *Item) AppliesTo(status int) bool {
	return len(it.statuses) == 0 || slices.Contains(it.statuses, status) != it.negated
}

const common = `%h %l %u %t "%r" %>s %b`

// named holds the formats that httpd's default configurations define.
var named = map[string]string{
	"common":         common,
	"combined":       common + ` "%{Referer}i" "%{User-Agent}i"`,
	"vhost_combined": "%v:%p " + common + ` "%{Referer}i" "%{User-Agent}i"`,
}

// directives is keyed by the directive without its "%", with the argument in lower case.
var directives = map[string]Item{
	"a": {Field: Client}, "h": {Field: Client}, "{c}a": {Field: Peer}, "{c}h": {Field: Peer}, "A": {Field: LocalAddress},
	"p": {Field: Port}, "{canonical}p": {Field: Port}, "{local}p": {Field: Port}, "{remote}p": {Field: PeerPort},
	"v": {Field: Host}, "V": {Field: Host}, "l": {Field: Hyphen}, "u": {Field: User},
	"r": {Field: RequestLine}, "m": {Field: Method}, "U": {Field: Path}, "q": {Field: Query}, "H": {Field: Protocol},
	"s": {Field: Status}, "X": {Field: ConnectionStatus}, "P": {Field: ProcessID}, "{pid}P": {Field: ProcessID},
	"B": {Field: BodyBytes}, "b": {Field: BodyBytesOrHyphen},
	"I": {Field: BytesReceived}, "O": {Field: BytesSent}, "S": {Field: BytesTransferred},
	"L": {Field: RequestID}, "{unique_id}e": {Field: RequestID},
	"{referer}i": {Field: Referer}, "{user-agent}i": {Field: UserAgent},

	"D": {Field: Duration, Unit: time.Microsecond}, "{us}T": {Field: Duration, Unit: time.Microsecond},
	"T": {Field: Duration, Unit: time.Second}, "{s}T": {Field: Duration, Unit: time.Second},
	"{ms}T": {Field: Duration, Unit: time.Millisecond},

	"{balancer_name}e": {Field: Balancer}, "{balancer_worker_route}e": {Field: Worker},
	"{balancer_session_route}e": {Field: SessionRoute}, "{balancer_route_changed}e": {Field: RouteChanged},
	"{ssl_protocol}x": {Field: TLSVersion}, "{ssl_cipher}x": {Field: TLSCipher}, "{ssl_tls_sni}x": {Field: TLSServerName},
	"{ssl_protocol}e": {Field: TLSVersion}, "{ssl_cipher}e": {Field: TLSCipher}, "{ssl_tls_sni}e": {Field: TLSServerName},
}

// namedFields are the directives whose argument is a header or cookie name.
var namedFields = map[string]Field{"i": RequestHeader, "o": ResponseHeader, "C": Cookie}

var (
	// directive captures the negation, the statuses, the argument in braces and the letter. The
	// modifiers < and > are ignored, because quorate has no internal redirects.
	directive = regexp.MustCompile(`^%[<>]?(!?)(\d{3}(?:,\d{3})*)?[<>]?(\{[^}]*\})?[<>]?(\^..|[A-Za-z])`)
	token     = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")
)

// escapes maps the two-character sequences in literal text to the characters they stand for.
var escapes = map[string]string{"%%": "%", `\t`: "\t", `\\`: `\`, `\"`: `"`}

// Parse parses a format string, or looks up common, combined or vhost_combined.
func Parse(format string) ([]Item, error) {
	if text, ok := named[format]; ok {
		format = text
	}
	if !strings.Contains(format, "%") {
		return nil, errors.New("must be auto, text, json, common, combined, vhost_combined or a format with httpd's % directives")
	}
	var items []Item
	var text strings.Builder
	for rest := format; rest != ""; {
		pair := rest[:min(2, len(rest))]
		switch {
		case escapes[pair] != "":
			text.WriteString(escapes[pair])
			rest = rest[2:]
		case pair == `\n` || pair == `\r` || isControl(rune(rest[0])):
			return nil, errControl
		case rest[0] != '%':
			text.WriteByte(rest[0])
			rest = rest[1:]
		default:
			match := directive.FindStringSubmatch(rest)
			if match == nil {
				word, _, _ := strings.Cut(rest, " ")
				return nil, fmt.Errorf("%s is not a valid directive; write %%%% for a percent sign", word)
			}
			parsed, err := parseDirective(match[3], match[4])
			if err != nil {
				return nil, fmt.Errorf("the directive %s is not supported: %w", match[0], err)
			}
			if match[2] != "" && len(parsed) > 1 {
				return nil, fmt.Errorf("the directive %s is not supported: a custom time format cannot depend on the status", match[0])
			}
			first := &parsed[0]
			first.Text, first.negated = text.String()+first.Text, match[1] != ""
			for status := range strings.FieldsFuncSeq(match[2], unicode.IsPunct) {
				n, _ := strconv.Atoi(status)
				first.statuses = append(first.statuses, n)
			}
			items, rest = append(items, parsed...), rest[len(match[0]):]
			text.Reset()
		}
	}
	return append(items, Item{Text: text.String()}), nil
}

var errControl = errors.New("must be a single line without control characters")

func isControl(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }

// parseDirective returns the items for a directive. The braces argument is "" or "{argument}".
func parseDirective(braces, letter string) ([]Item, error) {
	if item, ok := directives[strings.ToLower(braces)+letter]; ok {
		return []Item{item}, nil
	}
	arg := strings.TrimSuffix(strings.TrimPrefix(braces, "{"), "}")
	switch field := namedFields[letter]; {
	case letter == "t":
		return parseTime(arg)
	case field != None && token.MatchString(arg):
		return []Item{{Field: field, Arg: arg}}, nil
	case field != None:
		return nil, fmt.Errorf("it needs a name in braces, such as %%{Name}%s", letter)
	}
	return nil, errors.New("remove it, or see the list of directives in docs/logging.md")
}
