package mcmp

import (
	"bytes"
	"encoding/hex"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/fsm"
)

// The MCMP methods. They are matched case-insensitively.
const (
	methodConfig  = "CONFIG"
	methodEnable  = "ENABLE-APP"
	methodDisable = "DISABLE-APP"
	methodStop    = "STOP-APP"
	methodRemove  = "REMOVE-APP"
	methodStatus  = "STATUS"
	methodPing    = "PING"
	methodInfo    = "INFO"
	methodDump    = "DUMP"
	methodVersion = "VERSION"
)

// allowedMethods is the Allow header of a 405 response.
const allowedMethods = "CONFIG, ENABLE-APP, DISABLE-APP, STOP-APP, REMOVE-APP, STATUS, PING, INFO, DUMP, VERSION"

// ops maps the methods that change the state to their operations.
var ops = map[string]fsm.Op{
	methodConfig:  fsm.OpConfig,
	methodEnable:  fsm.OpEnable,
	methodDisable: fsm.OpDisable,
	methodStop:    fsm.OpStop,
	methodRemove:  fsm.OpRemove,
	methodStatus:  fsm.OpStatus,
}

// canonicalMethod returns method in upper case, or "" if it is not an MCMP method.
func canonicalMethod(method string) string {
	m := strings.ToUpper(method)
	switch m {
	case methodPing, methodInfo, methodDump, methodVersion:
		return m
	}
	if _, ok := ops[m]; ok {
		return m
	}
	return ""
}

// Maximum lengths in bytes of the fields that package fsm does not limit.
const (
	maxPort = 6
	maxType = 15
)

// Message is a parsed and validated MCMP message.
type Message struct {
	Method    string      // in upper case
	Command   fsm.Command // for CONFIG, *-APP and STATUS; the listener adds the ID, origin and source
	NoLoad    bool        // a STATUS without Load, which only requests a health check
	wantsIdle bool        // a DISABLE-APP whose response reports the idle time
	Ping      Ping        // for PING
}

// Ping is the target of a PING: a node, an address, or this replica if it is the zero value.
type Ping struct {
	Route  fsm.JVMRoute
	Scheme string // lower case
	Host   string
	Port   int
}

// Parse parses and validates the body of a message. The whole argument is true if the request
// target ended in "/*", which addresses the whole node. All errors are of type *Error, with the
// Type SYNTAX. The body of INFO, DUMP and VERSION is not validated.
func Parse(method string, whole bool, body []byte) (Message, error) {
	m := Message{Method: canonicalMethod(method)}
	var err error
	switch m.Method {
	case methodInfo, methodDump, methodVersion:
		return m, nil
	case methodPing:
		m.Ping, err = parsePing(body)
	case methodConfig:
		m.Command, err = parseConfig(body)
	case methodStatus:
		m.Command, m.NoLoad, err = parseStatus(body)
	case methodEnable, methodDisable, methodStop, methodRemove:
		m.Command, m.wantsIdle, err = parseApp(body, whole)
		m.Command.Op = ops[m.Method]
	default:
		err = syntaxError("Command is not supported")
	}
	if err != nil {
		return Message{}, err
	}
	return m, nil
}

// pair is one decoded field of a message body.
type pair struct {
	name  string // as received
	key   string // name in lower case, for case-insensitive matching
	value string
}

// parsePairs decodes a form-encoded body. If strict is set, as for CONFIG, a field without a value
// is an error. Otherwise empty fields are skipped.
func parsePairs(body []byte, strict bool) ([]pair, error) {
	if len(body) == 0 {
		if strict {
			return nil, parseError("empty body")
		}
		return nil, nil
	}
	var list []pair
	for i, piece := range bytes.Split(body, []byte("&")) {
		name, value, found := bytes.Cut(piece, []byte("="))
		if strict && (!found || len(value) == 0) {
			return nil, parseError("pair %d has no value", i+1)
		}
		if len(piece) == 0 {
			continue
		}
		p := pair{name: decodeFormValue(name), value: decodeFormValue(value)}
		p.key = fsm.Lower(p.name)
		checked := p.name
		if !allowsForbiddenChars(p.key) {
			checked += p.value
		}
		if at := strings.IndexFunc(checked, isForbiddenChar); at >= 0 {
			return nil, p.annotateError(parseError("pair %d contains byte %02X", i+1, checked[at]))
		}
		list = append(list, p)
	}
	return list, nil
}

// allowsForbiddenChars reports whether the named field is exempt from the isForbiddenChar check
// during parsing. These fields are exempt because a SYNTAX error would take the whole worker out of
// service for one oddly named application.
func allowsForbiddenChars(key string) bool {
	return key == "alias" || key == "context" || key == "balancer" || key == "domain"
}

// isForbiddenChar reports whether r could corrupt INFO, XML or a header line for other workers.
func isForbiddenChar(r rune) bool {
	switch r {
	case '<', '>', '"', '\'', '\\':
		return true
	}
	return r < 0x20 || (r >= 0x7f && r < 0xa0)
}

// decodeFormValue decodes "+" and %XX, and leaves a "%" without two hex digits unchanged. A result
// that is not valid UTF-8 is interpreted as Latin-1, which JVMs with that default charset send.
func decodeFormValue(b []byte) string {
	if b = unescape(b); utf8.Valid(b) {
		return string(b)
	}
	runes := make([]rune, len(b))
	for i, c := range b {
		runes[i] = rune(c)
	}
	return string(runes)
}

func unescape(b []byte) []byte {
	if bytes.IndexByte(b, '%') < 0 && bytes.IndexByte(b, '+') < 0 {
		return b
	}
	out := make([]byte, 0, len(b))
	for i := 0; i < len(b); i++ {
		c := b[i]
		if c == '+' {
			c = ' '
		} else if c == '%' && i+2 < len(b) {
			if decoded, err := hex.AppendDecode(out, b[i+1:i+3]); err == nil {
				out, i = decoded, i+2
				continue
			}
		}
		out = append(out, c)
	}
	return out
}

// checkScalar validates a field that is not a list. It must not contain a comma, which would
// corrupt INFO.
func checkScalar(label, value string, limit int) error {
	if len(value) > limit {
		return tooBig(label)
	}
	return noComma(label, value)
}

// sanitizeGroupName returns a valid balancer or domain name by replacing forbidden characters and
// truncating to limit. That is safe because these names never have to match anything in a client
// request.
func sanitizeGroupName(value string, limit int) string {
	value = strings.Map(func(r rune) rune {
		if r == ',' || isForbiddenChar(r) {
			return '_'
		}
		return r
	}, value)
	if len(value) > limit {
		value = strings.ToValidUTF8(value[:limit], "")
	}
	return value
}

func noComma(label, value string) error {
	if strings.Contains(value, ",") {
		return badValue(label)
	}
	return nil
}

// cookieName checks the name of the session cookie or path parameter.
func cookieName(label, value string) error {
	if len(value) > fsm.MaxCookie {
		return syntaxError("A field is too big")
	}
	return checkScalar(label, value, fsm.MaxCookie)
}

// appendListElements appends the non-empty elements of a comma-separated value to the given slice.
func appendListElements(value string, before []string) []string {
	for e := range strings.SplitSeq(value, ",") {
		if e != "" {
			before = append(before, e)
		}
	}
	return before
}

// targets collects the list fields Alias and Context of a message.
type targets struct {
	aliases, contexts     []string
	hasAlias, hasContexts bool
}

func (t *targets) add(p pair) {
	switch p.key {
	case "alias":
		t.hasAlias = true
		t.aliases = appendListElements(p.value, t.aliases)
	case "context":
		t.hasContexts = true
		t.contexts = appendListElements(p.value, t.contexts)
	}
}

// applyTo validates the aliases and contexts and stores them in c. If the needed argument is true,
// a message that has neither is an error.
func (t *targets) applyTo(c *fsm.Command, needed bool) error {
	switch {
	case !t.hasAlias && !t.hasContexts && needed:
		return syntaxError("No Context and Alias in APP command")
	case !t.hasAlias && t.hasContexts:
		return syntaxError("Context without Alias")
	case t.hasAlias && !t.hasContexts:
		return syntaxError("Alias without Context")
	case t.hasAlias && len(t.aliases) == 0:
		return badValue("Alias")
	case t.hasContexts && len(t.contexts) == 0:
		return badValue("Context")
	}
	c.Aliases = t.aliases
	for _, s := range t.contexts {
		c.Contexts = append(c.Contexts, fsm.Path(s))
	}
	return nil
}

// parseRoute validates a JVMRoute. Surrounding spaces are rejected because the Java client trims
// the values in INFO, and would confuse the route with another worker's.
func parseRoute(value string) (fsm.JVMRoute, error) {
	err := checkScalar("JVMRoute", value, fsm.MaxRoute)
	if err == nil && strings.Trim(value, " ") != value {
		err = badValue("JVMRoute")
	}
	return fsm.JVMRoute(value), err
}

func noRoute() error { return syntaxError("JVMRoute can't be empty") }

func parseApp(body []byte, whole bool) (_ fsm.Command, wantsIdle bool, _ error) {
	ps, err := parsePairs(body, false)
	if err != nil {
		return fsm.Command{}, false, err
	}
	c := fsm.Command{Whole: whole}
	var t targets
	for _, p := range ps {
		if p.value == "" {
			continue // treat a field with an empty value as absent
		}
		if p.key == "jvmroute" {
			c.Route, err = parseRoute(p.value)
		} else if p.key == "reportidle" {
			wantsIdle = parseBool(p.value, false)
		} else if !whole {
			t.add(p)
		}
		if err != nil {
			return fsm.Command{}, false, p.annotateError(err)
		}
	}
	if c.Route == "" {
		return fsm.Command{}, false, noRoute()
	}
	if err := t.applyTo(&c, !whole); err != nil {
		return fsm.Command{}, false, err
	}
	return c, wantsIdle, nil
}

func parseStatus(body []byte) (c fsm.Command, noLoad bool, err error) {
	ps, err := parsePairs(body, false)
	if err != nil {
		return c, false, err
	}
	if len(body) == 0 {
		return c, false, invalidField("")
	}
	c.Op = fsm.OpStatus
	noLoad = true
	for _, p := range ps {
		switch p.key {
		case "jvmroute":
			if p.value != "" {
				c.Route, err = parseRoute(p.value)
			}
		case "load":
			c.Load, err = parseLoad(p.value)
			noLoad = false
		default:
			err = invalidField(p.name)
		}
		if err != nil {
			return fsm.Command{}, false, p.annotateError(err)
		}
	}
	if c.Route == "" {
		return fsm.Command{}, false, noRoute()
	}
	return c, noLoad, nil
}

// parseLoad parses a load factor from -1 to 100. Any text after the leading digits is ignored.
func parseLoad(s string) (int, error) {
	n, ok := leadingInt(s)
	isInRange := n >= -1 && n <= 100
	if !ok || !isInRange || strings.Contains(s, ",") {
		return 0, badValue("Load")
	}
	return n, nil
}

// invalidField returns the error for an unknown field in STATUS or PING.
func invalidField(name string) error {
	if len(name) > 64 {
		name = name[:64]
	}
	return syntaxError(`Invalid field "%s" in message`, name)
}

func parsePing(body []byte) (Ping, error) {
	ps, err := parsePairs(body, false)
	if err != nil {
		return Ping{}, err
	}
	var q Ping
	for _, p := range ps {
		isKnown := p.key == "jvmroute" || p.key == "scheme" || p.key == "host" || p.key == "port"
		if isKnown && p.value == "" {
			continue
		}
		switch p.key {
		case "jvmroute":
			q.Route, err = parseRoute(p.value)
		case "scheme":
			q.Scheme = fsm.Lower(p.value)
			err = checkScalar("Scheme", p.value, maxType)
		case "host":
			q.Host, err = parseHost(p.value)
		case "port":
			q.Port, err = parsePort(p.value)
		default:
			err = invalidField(p.name)
		}
		if err != nil {
			return Ping{}, p.annotateError(err)
		}
	}
	if q.Route != "" {
		return Ping{Route: q.Route}, nil
	}
	switch {
	case q == Ping{}:
		return q, nil
	case q.Scheme == "" || q.Host == "" || q.Port == 0:
		return Ping{}, syntaxError("Mandatory field(s) missing in message")
	}
	switch q.Scheme {
	case "ajp", "http", "https", "ws", "wss":
		return q, nil
	}
	return Ping{}, syntaxError("Unsupported scheme")
}

// leadingInt parses an optional sign and the digits after it, clamping the result to 32 bits. It
// returns false if there is no digit.
func leadingInt(s string) (int, bool) {
	n := 0
	if n < len(s) && (s[0] == '-' || s[0] == '+') {
		n++
	}
	digits := n
	for n < len(s) && '0' <= s[n] && s[n] <= '9' {
		n++
	}
	if n == digits {
		return 0, false
	}
	v, err := strconv.ParseInt(s[:n], 10, 32)
	if err != nil && !strings.HasPrefix(s, "-") {
		return 1<<31 - 1, true
	}
	if err != nil {
		return -1 << 31, true
	}
	return int(v), true
}
