package console

import (
	"net"
	"net/netip"
	"net/url"
	"strconv"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// health is the summary of the cluster's state.
type health struct {
	Word, Colour string // Word is a state such as "Degraded"; Colour is "good", "some" or "bad"
	Rest         string // explanatory sentence shown after the state
}

// pageHealth is the summary in the header of every page.
type pageHealth struct {
	health
	ClientsFail bool // without it, failed requests are no alarm: they can be abandoned long polls
}

// Health returns the cluster summary that every page shows.
func (q *request) Health() pageHealth {
	s := q.Status()
	return pageHealth{q.healthOf(&s), s.Clients == problem.ClientsFailing}
}

func (c *Console) healthOf(s *api.Status) health {
	h := health{Colour: "some"}
	h.Word, h.Rest = c.HeadlineParts(s)
	switch {
	case s.Cluster.Healthy || s.Cluster.Sound:
		h.Colour = "good"
	case s.Cluster.Leader == "":
		h.Colour = "bad"
	}
	return h
}

// peerLink is a link to the console of another replica.
type peerLink struct {
	id        string
	Name, URL string
	Tunnel    string // SSH command needed if the peer's admin port listens on loopback
}

// Others returns links to the current page on the other replicas, for use when this replica becomes
// unavailable.
func (q *request) Others() []peerLink {
	s := q.Status()
	return q.peerLinks(&s)
}

func (q *request) peerLinks(s *api.Status) (list []peerLink) {
	here := hostport.Host(s.Replica.Addresses.Cluster)
	for _, r := range s.ReplicasByName() {
		host, port, err := net.SplitHostPort(r.Addresses.Admin)
		if r.ID == s.Replica.ID || !r.Reachable || err != nil {
			continue
		}
		o := peerLink{id: r.ID, Name: r.Name}
		machine := hostport.Host(r.Addresses.Cluster)
		switch ip, _ := netip.ParseAddr(host); {
		case ip.IsUnspecified():
			host = machine
		case ip.IsLoopback() && machine != here:
			n, _ := strconv.Atoi(port)
			// Use a different local port for the tunnel, because a replica on the user's host may
			// occupy the admin port.
			local := strconv.Itoa(10000 + (n+len(list))%10000)
			o.Tunnel = textfmt.Command("ssh", "-L", local+":"+net.JoinHostPort(host, port)).Operands(machine).String()
			host, port = "127.0.0.1", local
		}
		at := url.URL{Scheme: "http", Host: net.JoinHostPort(host, port), Path: q.URL.Path, RawPath: q.URL.RawPath, RawQuery: q.URL.RawQuery}
		if q.TLS != nil {
			at.Scheme = "https"
		}
		o.URL = at.String()
		list = append(list, o)
	}
	return list
}
