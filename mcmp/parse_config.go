package mcmp

import (
	"net/netip"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// defaultNodeConfig returns the values for the fields that a CONFIG omits.
func defaultNodeConfig() fsm.NodeConfig {
	return fsm.NodeConfig{
		Type: "ajp", Host: "localhost", Port: 8009,
		Ping: 10_000, TTL: 60_000, Smax: -1, FlushWait: 10,
		Sticky: true, StickyForce: true,
		Cookie: "JSESSIONID", PathParam: "jsessionid",
		MaxAttempts: 1,
	}
}

func parseConfig(body []byte) (fsm.Command, error) {
	ps, err := parsePairs(body, true)
	if err != nil {
		return fsm.Command{}, err
	}
	n := defaultNodeConfig()
	c := fsm.Command{Op: fsm.OpConfig, Config: &n}
	var t targets
	for _, p := range ps {
		switch p.key {
		case "jvmroute":
			c.Route, err = parseRoute(p.value)
		case "alias", "context":
			t.add(p)
		default:
			err = setConfigField(&n, p)
		}
		if err != nil {
			return fsm.Command{}, p.annotateError(err)
		}
	}
	if c.Route == "" {
		return fsm.Command{}, noRoute()
	}
	if err := t.applyTo(&c, false); err != nil {
		return fsm.Command{}, err
	}
	return c, nil
}

// setConfigField stores one CONFIG field in n. Unknown fields are ignored.
func setConfigField(n *fsm.NodeConfig, p pair) (err error) {
	switch p.key {
	case "balancer":
		n.Balancer = sanitizeGroupName(fsm.Lower(p.value), fsm.MaxBalancer)
	case "domain":
		n.Domain = sanitizeGroupName(p.value, fsm.MaxDomain)
	case "zone":
		n.Zone = p.value
		err = checkScalar("Zone", p.value, fsm.MaxZoneName)
	case "host":
		n.Host, err = parseHost(p.value)
	case "port":
		n.Port, err = parsePort(p.value)
	case "type":
		n.Type, err = parseType(p.value)
	case "ping":
		n.Ping, err = parseTime("Ping", p.value, millisPerSecond, n.Ping)
	case "timeout":
		n.Timeout, err = parseTime("Timeout", p.value, millisPerSecond, n.Timeout)
	case "ttl":
		n.TTL, err = parseTime("TTL", p.value, millisPerSecond, n.TTL)
	case "flushwait":
		n.FlushWait, err = parseTime("Flushwait", p.value, 1, n.FlushWait)
	case "smax":
		n.Smax = max(-1, atoi(p.value))
		err = noComma("Smax", p.value)
	case "flushpackets":
		n.FlushPackets = parseFlush(p.value)
		err = noComma("Flushpackets", p.value)
	case "stickysession":
		n.Sticky = parseBool(p.value, n.Sticky)
		err = noComma("StickySession", p.value)
	case "stickysessionforce":
		n.StickyForce = parseBool(p.value, n.StickyForce)
		err = noComma("StickySessionForce", p.value)
	case "stickysessionremove":
		n.StickyDrop = parseBool(p.value, n.StickyDrop)
		err = noComma("StickySessionRemove", p.value)
	case "stickysessioncookie":
		n.Cookie = p.value
		err = cookieName("StickySessionCookie", p.value)
	case "stickysessionpath":
		n.PathParam = p.value
		err = cookieName("StickySessionPath", p.value)
	case "keepbalancer":
		n.KeepsBalancer = parseBool(p.value, false)
	case "waitworker":
		n.WaitWorker = max(0, atoi(p.value))
		err = noComma("WaitWorker", p.value)
	case "maxattempts":
		n.MaxAttempts = atoi(p.value)
		err = noComma("Maxattempts", p.value)
	}
	return err
}

// parseHost validates a host name or IP address. An IPv6 address is put in brackets, and its zone
// is removed because it has no meaning on this host.
func parseHost(s string) (string, error) {
	if err := checkScalar("Host", s, fsm.MaxHost); err != nil {
		return "", err
	}
	if strings.ContainsAny(s, "[:") {
		inner, open := strings.CutPrefix(s, "[")
		inner, closed := strings.CutSuffix(inner, "]")
		inner, _, _ = strings.Cut(inner, "%")
		a, err := netip.ParseAddr(inner)
		if open != closed || err != nil || !a.Is6() {
			return "", badValue("Host")
		}
		return "[" + inner + "]", nil
	}
	for i := range len(s) {
		c := s[i]
		isLetter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
		isDigit := '0' <= c && c <= '9'
		isPunctuation := strings.IndexByte("-._~", c) >= 0
		if !isLetter && !isDigit && !isPunctuation {
			return "", badValue("Host")
		}
	}
	return s, nil
}

func parsePort(s string) (int, error) {
	if err := checkScalar("Port", s, maxPort); err != nil {
		return 0, err
	}
	p, err := strconv.ParseUint(s, 10, 16)
	if err != nil || p == 0 {
		return 0, badValue("Port")
	}
	return int(p), nil
}

func parseType(s string) (string, error) {
	if err := checkScalar("Type", s, maxType); err != nil {
		return "", err
	}
	switch s {
	case "ajp", "http", "https", fsm.TypeTCP:
		return s, nil
	}
	return "", badValue("Type")
}

const millisPerSecond = 1000

// parseTime parses a duration and returns it in milliseconds, within the range of a time.Duration.
// The digits can be followed by a case-insensitive suffix that starts with s, h, ms or mi. Without
// a suffix, the number is multiplied by the unit argument. For a negative number, which means "use
// the default" in a worker's settings, it returns the last argument.
func parseTime(label, s string, unit, otherwise int64) (int64, error) {
	if n, ok := leadingInt(s); ok && n < 0 {
		return otherwise, nil
	}
	digits := strings.TrimRight(fsm.Lower(s), "abcdefghijklmnopqrstuvwxyz")
	switch suffix := fsm.Lower(s)[len(digits):]; {
	case suffix == "":
	case suffix[0] == 's':
		unit = millisPerSecond
	case suffix[0] == 'h':
		unit = 3600 * millisPerSecond
	case strings.HasPrefix(suffix, "ms"):
		unit = 1
	case strings.HasPrefix(suffix, "mi"):
		unit = 60 * millisPerSecond
	default:
		return 0, badValue(label)
	}
	n, err := strconv.ParseUint(digits, 10, 63)
	const most = 1 << 41 // ms, about 69 years
	if err != nil || n > uint64(most/unit) {
		return 0, badValue(label)
	}
	return int64(n) * unit, nil
}

func parseBool(s string, otherwise bool) bool {
	switch fsm.Lower(s) {
	case "yes", "on":
		return true
	case "no", "off":
		return false
	}
	return otherwise
}

// The values of NodeConfig.FlushPackets.
const (
	flushOff = iota
	flushOn
	flushAuto
)

// flushWords holds the names of the FlushPackets values in INFO.
var flushWords = [...]string{flushOff: "Off", flushOn: "On", flushAuto: "Auto"}

func parseFlush(s string) int {
	switch fsm.Lower(s) {
	case "on", "yes":
		return flushOn
	case "auto":
		return flushAuto
	}
	return flushOff
}

// atoi behaves like C's atoi: it parses the leading digits, and returns 0 if there are none.
func atoi(s string) int {
	n, _ := leadingInt(s)
	return n
}
