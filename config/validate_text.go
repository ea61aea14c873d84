package config

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/logformat"
	"github.com/quorate/quorate/internal/ruletext"
	"golang.org/x/net/idna"
)

var (
	nameForm  = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)
	tokenForm = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,64}$") // RFC 9110, section 5.6.2
	hostForm  = regexp.MustCompile(`^([A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?\.)*[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?\.?$`)
	// balancerForm matches balancer names: lower case, without bytes that would break an INFO
	// reply.
	balancerForm = regexp.MustCompile(`^[!#-&(-+\-.-;=?@\[\]-~]{1,39}$`)
	errorStatus  = regexp.MustCompile(`^[45][0-9][0-9]$`)
)

// maxPage is the maximum size of an error page, in bytes.
const maxPage = 64 << 10

// maxHeader is the maximum size of a header value that a rule sets, in bytes.
const maxHeader = 8 << 10

// isPage reports whether s is a valid error page.
func isPage(s string) bool {
	return len(s) <= maxPage && utf8.ValidString(s) &&
		!strings.ContainsFunc(s, func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r) })
}

// checkText validates s against the format named by a rule tag. It returns the violated
// requirement, or "".
func checkText(rule, s string) string {
	ok, must := false, ""
	switch rule {
	case "given":
		ok = s != ""
		must = "must not be empty"
	case "name":
		ok = nameForm.MatchString(s)
		must = "must be 1 to 64 letters, digits, dots, hyphens or underscores"
	case "address", "address_or_none":
		isOmitted := s == "" && rule == "address_or_none"
		ok = isOmitted || isAddress(s, true)
		must = "must be HOST:PORT or :PORT"
	case "name_server", "name_server_or_none":
		isOmitted := s == "" && rule == "name_server_or_none"
		ok = isOmitted || isAddress(hostport.WithDefaultPort(s, "53"), false)
		must = "must be the HOST or HOST:PORT of a name server"
	case "remote":
		ok = isAddress(withGossipPort(s), false)
		must = "must be the HOST or HOST:PORT of another replica"
	case "host":
		ok = s == "" || (isHost(s) && !hostport.IsWildcard(s))
		must = "must be a reachable host name or IP address, without a port"
	case "server_name":
		ok = isHost(s)
		must = "must be auto or a host name"
	case "group":
		a, err := netip.ParseAddr(s)
		// An IPv6 socket cannot send to an IPv4-mapped multicast group.
		ok = err == nil && a.IsMulticast() && !a.Is4In6()
		must = "must be a multicast address"
	case "path_prefix":
		return checkPathSyntax(s)
	case "context", "whole_path", "replacement":
		if s == "" && rule != "context" {
			return ""
		}
		return cmp.Or(checkPathSyntax(s), checkWildcard(rule, s), checkPathCanMatch(s))
	case "ready_path":
		ok = s == "" || isPath(s)
		must = "must be a path that starts with /"
	case "probe_path":
		ok = s == "*" || isPath(strings.Replace(s, "?", "", 1))
		must = "must be * or a path that starts with /"
	case "check_path":
		ok = s == "" || isPath(strings.Replace(s, "?", "", 1))
		must = "must be a path that starts with /"
	case "grpc_service":
		ok = s == "" || tokenForm.MatchString(s)
		must = "must be a service name such as shop.v1.Orders, or *"
	case "token":
		ok = tokenForm.MatchString(s)
		must = "must be an HTTP method"
	case "method":
		// Methods are case-sensitive, so a rule for "post" would never match.
		ok = tokenForm.MatchString(s) && s == strings.ToUpper(s)
		must = "must be an uppercase HTTP method"
	case "upgrade":
		ok = isUpgrade(s)
		must = "must be a protocol such as websocket, or *; h2c, HTTP and TLS are never tunneled"
	case "connector":
		ok = isConnector(s)
		must = "must be http://HOST:PORT or https://HOST:PORT"
	case "session_name":
		ok = s == "" || (len(s) <= 29 && tokenForm.MatchString(s))
		must = "must be auto or a name of at most 29 characters"
	case "delimiter":
		isVisibleCharacter := len(s) == 1 && s > " " && s < "\x7f"
		ok = isVisibleCharacter && !strings.ContainsAny(s, `;,="`)
		must = "must be one character other than ; , = \""
	case "balancer":
		ok = isBalancer(s)
		must = "must be at most 39 lowercase characters, without spaces or <>\"'\\,"
	case "balancer_or_none":
		return checkText("balancer", s+strings.Repeat("-", max(0, 1-len(s))))
	case "rule_host":
		ok = isRuleHost(s)
		must = "must be a host name or *.DOMAIN, without a port"
	case "worker_host":
		ok = s == "*" || isRuleHost(s)
		must = "must be a host name, *.DOMAIN or *, without a port"
	case "any_host":
		ok = s == "*" || isRuleHost(s) || isHostPattern(s)
		must = "must be a host name, *.DOMAIN, a pattern such as www.*, or *, without a port"
	case "allowed":
		_, network := parsePrefix(s)
		ok = network || s == "all" || s == "none"
		must = "must be all, none or a network such as 10.0.0.0/8"
	case "header_value":
		if len(s) > maxHeader {
			return "must be at most 8 KiB: workers and browsers reject longer headers"
		}
		return "" // see checkRuleValues, which knows the rule's patterns
	case "body":
		return "" // see checkRespondAction
	case "error_status":
		ok = errorStatus.MatchString(s)
		must = "must be a status from 400 to 599"
	case "log_format":
		if _, err := logformat.Parse(s); err != nil && !isStructuredLog(s) {
			return err.Error()
		}
		return ""
	case "worker_error":
		ok = errorStatus.MatchString(s) || s == "all" || s == "none"
		must = "must be all, none or a status from 400 to 599"
	case "verbatim":
		ok = len(s) <= maxHeader
		must = "must be at most 8 KiB"
	case "page":
		ok = isPage(s)
		must = "must be UTF-8 text of at most 64 KiB"
		if err := ruletext.CheckPage(s); ok && err != nil {
			return err.Error()
		}
	case "worker_url":
		must = checkWorkerURL(s)
		ok = must == ""
	case "domain":
		ok = len(s) <= 64 && isVisibleASCII(s) && !strings.ContainsAny(s, `<>"'\,`)
		must = "must be at most 64 characters, without spaces or <>\"'\\,"
	case "zone":
		ok = zoneForm.MatchString(s)
		must = mustBeZone
	case "zone_or_none":
		ok = s == "" || zoneForm.MatchString(s)
		must = mustBeZone
	case "own_cookie":
		ok = s == "" || tokenForm.MatchString(s)
		must = "must be a cookie name"
	case "cookie_domain":
		return checkCookieDomainSyntax(s)
	case "target":
		if s == "" || strings.Contains(s, "$") { // see checkRedirectTarget
			return ""
		}
		return checkTarget(s, s)
	default:
		panic("config: no rule " + rule)
	}
	if ok {
		return ""
	}
	if encoded := encodeURL(s); strings.HasSuffix(rule, "_path") && encoded != s && checkText(rule, encoded) == "" {
		return mustBeEncoded + encoded
	}
	return must
}

// isStructuredLog reports whether an access log format is one of quorate's own, and not httpd's.
func isStructuredLog(format string) bool {
	return format == "auto" || format == "text" || format == "json"
}

const mustBeEncoded = "must not contain spaces or non-ASCII characters: write "

// checkTarget returns why the target of a redirect is invalid, or "". The sample is the target with
// its variables expanded.
func checkTarget(target, sample string) string {
	switch {
	case isTarget(sample):
		return ""
	case isTarget(encodeURL(sample)):
		return mustBeEncoded + encodeURL(target)
	}
	return "must be a URL or a path that starts with /"
}

// urlHost matches the start of a URL up to the end of its host name.
var urlHost = regexp.MustCompile(`^([^/:]+://)([^/?#:]*)`)

// encodeURL returns a URL or a path with its host name in Punycode, and with other spaces and
// non-ASCII characters percent-encoded.
func encodeURL(s string) string {
	var b strings.Builder
	if m := urlHost.FindStringSubmatch(s); m != nil {
		host, err := idna.Lookup.ToASCII(m[2])
		if err != nil || isVisibleASCII(m[2]) {
			host = m[2]
		}
		b.WriteString(m[1] + host)
		s = s[len(m[0]):]
	}
	for _, c := range []byte(s) {
		if c == ' ' || c >= utf8.RuneSelf {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// isTarget reports whether s is a valid target of a redirect.
func isTarget(s string) bool {
	path, fragment, _ := strings.Cut(s, "#")
	return (isPath(strings.Replace(path, "?", "", 1)) && isVisibleASCII(fragment)) || isURL(s)
}

// isConnector reports whether s is a valid URL for a worker's HTTP connector.
func isConnector(s string) bool {
	u, err := url.Parse(s)
	if err != nil || !hasHTTPScheme(u) || u.User != nil {
		return false
	}
	hasPath := u.Path != "" && u.Path != "/"
	endsAfterPort := !hasPath && u.RawQuery == "" && u.Fragment == ""
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	hasPort := err == nil && port > 0
	return endsAfterPort && hasPort && isHost(u.Hostname())
}

// isHost reports whether s is a DNS name or an IP address without brackets.
func isHost(s string) bool {
	if _, err := netip.ParseAddr(s); err == nil {
		return true
	}
	return len(s) <= 253 && hostForm.MatchString(s) && !allDigitsAndDots(s)
}

// isRuleHost is like isHost, but also accepts bracketed IPv6 addresses, "*.DOMAIN" and
// internationalized names.
func isRuleHost(s string) bool {
	if bare, ok := strings.CutPrefix(s, "["); ok {
		a, err := netip.ParseAddr(strings.TrimSuffix(bare, "]"))
		return err == nil && a.Is6() && strings.HasSuffix(bare, "]")
	}
	name := strings.TrimPrefix(s, "*.")
	if ascii, err := idna.Lookup.ToASCII(name); err == nil {
		name = ascii
	}
	return isHost(name)
}

// allDigitsAndDots reports whether s consists only of digits and dots. Such a string is treated as
// a mistyped IPv4 address, not as a host name.
func allDigitsAndDots(s string) bool { return strings.Trim(s, "0123456789.") == "" }

// isAddress reports whether s is HOST:PORT. If listen is true, the host can be empty and the port
// 0.
func isAddress(s string, listen bool) bool {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return false
	}
	if listen {
		return host == "" || isHost(host)
	}
	return n > 0 && isHost(host) && !hostport.IsWildcard(host)
}

// defaultGossipPort is the port in the default of cluster.gossip_address.
const defaultGossipPort = "7301"

// withGossipPort adds the default gossip port to a host without a port, and returns anything else
// unchanged. An IPv6 address needs brackets, because its last group could be meant as a port.
func withGossipPort(s string) string {
	if address := s + ":" + defaultGossipPort; isAddress(address, false) {
		return address
	}
	return s
}

// withBrackets returns [HOST]:PORT if s is an IPv6 address and a port without the brackets, or else
// "".
func withBrackets(s string) string {
	address, port, _ := strings.CutLast(s, ":")
	host, err := netip.ParseAddr(address)
	if with := net.JoinHostPort(address, port); err == nil && host.Is6() && isAddress(with, true) {
		return with
	}
	return ""
}

// bracketAdvice returns advice that shows s with its IPv6 address in brackets. s is a value that
// checkText rejected for the given rule. The result is "" if missing brackets are not the problem.
func bracketAdvice(rule, s string) string {
	scheme := ""
	switch rule {
	case "address", "address_or_none", "remote":
	case "worker_url", "connector":
		name, rest, _ := strings.Cut(s, "://")
		scheme, s = name+"://", strings.TrimSuffix(rest, "/")
	default:
		return ""
	}
	meant := withBrackets(s)
	if ip, err := netip.ParseAddr(s); meant == "" && err == nil && ip.Is6() {
		meant = "[" + s + "]:PORT"
	}
	if meant == "" {
		return ""
	}
	return "an IPv6 address needs brackets: " + strconv.Quote(scheme+meant)
}

// isPath reports whether s can be a request path: visible ASCII that starts with a slash and has no
// query, fragment or backslash.
func isPath(s string) bool {
	return strings.HasPrefix(s, "/") && !strings.ContainsAny(s, `?#\`) && isVisibleASCII(s)
}

// checkPathSyntax returns why s is not a valid rule or context path, or "". Request paths are
// decoded before they are compared, so s can contain spaces and non-ASCII letters.
func checkPathSyntax(s string) string {
	if !strings.HasPrefix(s, "/") || !utf8.ValidString(s) || strings.ContainsFunc(s, unicode.IsControl) {
		return "must be a path that starts with /"
	}
	if at := strings.IndexAny(s, `?#\`); at >= 0 {
		return "must be a path without " + s[at:at+1]
	}
	return ""
}

// percentEscape matches the percent-escapes that are always decoded in request paths: every escape
// except %2F.
var percentEscape = regexp.MustCompile(`%([013-9A-Fa-f][0-9A-Fa-f]|2[0-9A-Ea-e])`)

// checkPathCanMatch returns why s can never match a decoded request path, or "" if it can.
func checkPathCanMatch(s string) string {
	if percentEscape.MatchString(s) {
		if read, err := url.PathUnescape(s); err == nil && checkPathSyntax(read) == "" {
			return "must be written without percent-encoding: " + read
		}
		return "must not contain percent-encoding"
	}
	if inner := strings.TrimSuffix(s, "/") + "/"; strings.Contains(inner, "//") || strings.Contains(inner, "/./") || strings.Contains(inner, "/../") {
		return "must not contain // or dot segments, because such a path never matches a request"
	}
	return ""
}

// checkWildcard returns how to correct a misplaced "*" in a path, or "". Only path_prefix can end
// with "*"; anywhere else it would be matched literally.
func checkWildcard(rule, s string) string {
	begin, rest, found := strings.Cut(s, "*")
	if !found || (rule == "path_prefix" && rest == "") {
		return ""
	}
	segments := cmp.Or(strings.TrimRight(begin, "/"), "/")
	prefix := segments
	if !strings.HasSuffix(begin, "/") {
		prefix += "*"
	}
	switch rule {
	case "path_prefix":
		return "can contain * only at the end: use " + prefix + " to match all paths with that prefix"
	case "whole_path":
		return "must not contain *: use path_prefix: " + prefix + " to match all paths with that prefix"
	case "context":
		return "must not contain *: " + segments + " already includes all paths below it"
	}
	if _, parameters, _ := strings.Cut(begin, ";"); strings.HasSuffix(parameters, "=") {
		return maskedSecret
	}
	return "must not contain *: the rest of the path after path_prefix is appended automatically"
}

func isVisibleASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r >= 0x7f })
}

func isURL(s string) bool {
	u, err := url.Parse(s)
	if err != nil || !isVisibleASCII(s) {
		return false
	}
	return hasHTTPScheme(u) && u.Host != "" && u.User == nil
}

func hasHTTPScheme(u *url.URL) bool {
	return u.Scheme == "http" || u.Scheme == "https"
}

// isUpgrade reports whether s is a protocol that clients can upgrade to, or "*". HTTP and TLS are
// excluded because tunnelling them would bypass request validation.
func isUpgrade(s string) bool {
	name, _, _ := strings.Cut(strings.ToLower(s), "/")
	isExcluded := name == "h2c" || name == "http" || name == "tls"
	isProtocol := tokenForm.MatchString(strings.Replace(s, "/", "", 1))
	return s == "*" || (isProtocol && !isExcluded)
}

func isBalancer(s string) bool { return balancerForm.MatchString(s) && s == strings.ToLower(s) }
