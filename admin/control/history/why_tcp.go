package history

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// CheckListener returns an error if q names a port that is not for its protocol. A request without a scheme or a
// port names none, and any other port of a request can be mapped to an HTTP listener.
func CheckListener(q *api.WhyRequest, settings *proxy.Config) error {
	port := PortOf(q)
	tcp := tcpListenerFor(q, settings)
	servesHTTP := slices.ContainsFunc(settings.Listeners, func(l proxy.Listener) bool { return l.TCP == nil && int(addressOf(&l).Port()) == port })
	_, _, err := net.SplitHostPort(q.Host)
	hasPort := q.Port != 0 || err == nil
	refuse := func(format string, args ...any) error {
		return api.InvalidRequestError{Field: "url", Err: fmt.Errorf(format, args...)}
	}
	if q.Scheme != fsm.TypeTCP {
		if tcp == nil || servesHTTP || (q.Scheme == "" && !hasPort) {
			return nil
		}
		host := cmp.Or(hostport.Host(q.Host), q.Host, "localhost")
		return refuse("port %d forwards TCP to the balancer %s, and reads no requests: ask for tcp://%s", port, tcp.TCP.Balancer, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	switch {
	case !hasPort:
		return refuse("a connection needs the port of its listener, as in tcp://lb.example:1883")
	case q.Path != "" && q.Path != "/", len(q.Cookies)+len(q.Headers) > 0:
		return refuse("a connection has no path, cookies or headers: omit them")
	case tcp != nil:
		return nil
	case servesHTTP:
		return refuse("port %d serves HTTP: ask for an http:// or https:// URL", port)
	}
	return refuse("this replica has no TCP listener on port %d: %s", port, suggestTCPListeners(settings))
}

func suggestTCPListeners(settings *proxy.Config) string {
	var ports []string
	for _, l := range settings.Listeners {
		if l.TCP != nil {
			ports = append(ports, fmt.Sprintf("%d (%s)", addressOf(&l).Port(), l.TCP.Balancer))
		}
	}
	if ports == nil {
		return "ask one that has, or ask for the application, as in /tcp:BALANCER"
	}
	return "use one of " + textfmt.Some(slices.Compact(ports), 10)
}

// addressOf returns the address of a listener. Without a socket, only its port is known.
func addressOf(l *proxy.Listener) netip.AddrPort {
	if l.Listener == nil {
		return netip.AddrPortFrom(netip.Addr{}, uint16(l.RulesPort))
	}
	address, _ := netip.ParseAddrPort(l.Listener.Addr().String())
	return address
}

// tcpListenerFor returns the TCP listener on the port of q, or nil. Of several, it prefers the one with q's host.
func tcpListenerFor(q *api.WhyRequest, settings *proxy.Config) (found *proxy.Listener) {
	for i := range settings.Listeners {
		l := &settings.Listeners[i]
		address := addressOf(l)
		if l.TCP == nil || int(address.Port()) != PortOf(q) {
			continue
		}
		if found == nil || address.Addr().String() == hostport.Host(q.Host) {
			found = l
		}
	}
	return found
}

// explainConnection completes why for a connection. If q names only the application, no listener takes part.
func explainConnection(why *api.Why, t *route.Table, now time.Time, q *api.WhyRequest, settings *proxy.Config, correct func(*route.Candidate)) {
	why.IsConnection = true
	add := func(step, format string, args ...any) {
		why.Steps = append(why.Steps, api.Step{Step: step, Detail: fmt.Sprintf(format, args...)})
	}
	balancer, _ := fsm.Path(q.Path).TCPBalancer()
	client := clientOf(q)
	if l := tcpListenerFor(q, settings); l != nil && q.Scheme == fsm.TypeTCP {
		balancer = l.TCP.Balancer
		add("listener", "port %d forwards TCP to the balancer %s", PortOf(q), balancer)
		if !l.TCP.Allows(client) {
			why.Status = new(http.StatusForbidden)
			add("listener", "allowed_cidrs admits only %s, and not the client %s", describeNetworks(l.TCP.AllowedCIDRs), client)
			add("answer", "a reset (logged as 403, client not allowed)")
			return
		}
		if len(l.TCP.AllowedCIDRs) > 0 {
			add("listener", "allowed_cidrs admits the client %s", client)
		}
	}
	facts := route.NewTCPRequest(balancer)
	facts.Client = client
	facts.Now = now.UnixNano()
	x := route.Explain(t, &facts)
	for _, s := range x.Steps {
		add(s.Step, "%s", s.Detail)
	}
	addDecision(why, &x, now, correct)
	switch {
	case why.Worker == "":
		add("answer", "a reset (logged as %s)", x.Outcome)
	case why.Problem != "":
		why.Consequence = "a reset unless it accepts the connection"
		add("answer", "%s, but it %s", x.Outcome, why.Problem)
	default:
		add("answer", "%s", x.Outcome)
	}
}

func describeNetworks(networks []netip.Prefix) string {
	var texts []string
	for _, network := range networks {
		texts = append(texts, network.String())
	}
	return textfmt.Some(texts, 5)
}
