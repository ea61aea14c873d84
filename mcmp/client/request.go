package client

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Node holds the fields of a CONFIG message. Only values that differ from the load balancer's
// defaults are sent, and nil numbers are omitted.
type Node struct {
	Route  string // the JVMRoute, which appears in session IDs; required
	Host   string // the worker's host; default: the local address of the first MCMP connection
	Port   int    // required
	Type   string // ajp, http or https; default http
	Domain string // load-balancing group

	// Balancer is the name of the worker group that the node joins.
	Balancer string
	// The following settings apply to the whole group. Its nodes should agree on them.
	WithoutSticky bool   // true sends StickySession=No
	StickyForce   bool   // false sends StickySessionForce=No, which allows failover instead of a 503
	StickyRemove  bool   // true sends StickySessionRemove=Yes
	Cookie        string // session cookie; default JSESSIONID
	PathParameter string // session path parameter; default jsessionid
	WaitWorker    *int   // seconds
	MaxAttempts   *int

	FlushPackets bool
	FlushWait    *int // milliseconds
	Ping         *int // seconds
	Smax         *int
	TTL          *int // seconds
	Timeout      *int // seconds
}

type command string

const (
	cmdConfig  command = "CONFIG"
	cmdEnable  command = "ENABLE-APP"
	cmdDisable command = "DISABLE-APP"
	cmdStop    command = "STOP-APP"
	cmdRemove  command = "REMOVE-APP"
	cmdStatus  command = "STATUS"
	cmdInfo    command = "INFO"
	cmdDump    command = "DUMP"
	cmdPing    command = "PING"
	cmdVersion command = "VERSION"
)

// request is one MCMP message. It can be sent to several load balancers.
type request struct {
	command command
	whole   bool // the target ends in "*", so the message applies to the whole node
	route   string
	fields  map[string]string
}

func (r request) String() string {
	target := "/"
	if r.whole {
		target = "/*"
	}
	return strings.TrimSpace(string(r.command) + " " + target + " " + r.body())
}

// body encodes the fields with JVMRoute first and the rest sorted by name, like the Java client's
// sorted map.
func (r request) body() string {
	names := slices.Sorted(maps.Keys(r.fields))
	var b strings.Builder
	add := func(name, value string) {
		if b.Len() > 0 {
			b.WriteByte('&')
		}
		b.WriteString(formEncode(name) + "=" + formEncode(value))
	}
	if r.route != "" {
		add("JVMRoute", r.route)
	}
	for _, name := range names {
		add(name, r.fields[name])
	}
	return b.String()
}

// encode serializes the message with exactly the Java client's headers, in the same order. There is
// no Content-Type or Accept header.
func (r request) encode(host, prefix string) []byte {
	target := prefix + "/"
	if r.whole {
		target += "*"
	}
	body := r.body()
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: %s\r\n", r.command, target, host)
	if body != "" {
		fmt.Fprintf(&b, "Content-Length: %d\r\n", len(body))
	}
	b.WriteString("User-Agent: ClusterListener/1.0\r\nConnection: Keep-Alive\r\n\r\n")
	b.WriteString(body)
	return []byte(b.String())
}

// formEncode behaves like Java's URLEncoder: letters, digits and ".-*_" are kept, and a space
// becomes "+". url.QueryEscape treats "*" and "~" differently.
func formEncode(s string) string { return javaEscapes.Replace(url.QueryEscape(s)) }

var javaEscapes = strings.NewReplacer("%2A", "*", "~", "%7E")

// configMessage returns the CONFIG message for n.
func (n Node) configMessage() request {
	f := map[string]string{
		"Host": sentHost(n.Host),
		"Port": strconv.Itoa(n.Port),
		"Type": n.Type,
	}
	word := func(send bool, name, value string) {
		if send {
			f[name] = value
		}
	}
	number := func(name string, value *int) {
		if value != nil {
			f[name] = strconv.Itoa(*value)
		}
	}
	word(n.Domain != "", "Domain", n.Domain)
	word(n.Balancer != "", "Balancer", n.Balancer)
	word(n.WithoutSticky, "StickySession", "No")
	word(!n.StickyForce, "StickySessionForce", "No")
	word(n.StickyRemove, "StickySessionRemove", "Yes")
	word(n.Cookie != "" && n.Cookie != "JSESSIONID", "StickySessionCookie", n.Cookie)
	word(n.PathParameter != "" && n.PathParameter != "jsessionid", "StickySessionPath", n.PathParameter)
	word(n.FlushPackets, "flushpackets", "On")
	number("WaitWorker", n.WaitWorker)
	number("Maxattempts", n.MaxAttempts)
	number("flushwait", n.FlushWait)
	number("ping", n.Ping)
	number("smax", n.Smax)
	number("ttl", n.TTL)
	number("Timeout", n.Timeout)
	return request{command: cmdConfig, route: n.Route, fields: f}
}

// sentHost normalizes a host for CONFIG: it is lower-cased, and an IPv6 address is bracketed and
// loses its zone.
func sentHost(host string) string {
	bare := strings.Trim(host, "[]")
	if address, _, _ := strings.Cut(bare, "%"); strings.Contains(address, ":") && net.ParseIP(address) != nil {
		return "[" + strings.ToLower(address) + "]"
	}
	return strings.ToLower(host)
}

func statusMessage(route string, load int) request {
	return request{command: cmdStatus, route: route, fields: map[string]string{"Load": strconv.Itoa(load)}}
}

// wholeMessage returns a message that applies to the whole node.
func wholeMessage(c command, route string) request {
	return request{command: c, whole: true, route: route}
}

// appMessage returns a message for one context. The aliases are joined in the given order.
func appMessage(c command, route string, aliases []string, path string) request {
	return request{command: c, route: route, fields: map[string]string{
		"Alias":   strings.Join(aliases, ","),
		"Context": path,
	}}
}
