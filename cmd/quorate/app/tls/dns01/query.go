package dns01

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	dnsPort      = "53"
	queryTimeout = 3 * time.Second
	resolvConf   = "/etc/resolv.conf"
)

// exchange sends one question, and repeats it over TCP if the response is truncated. Any response other than
// NOERROR and NXDOMAIN is an error.
func exchange(ctx context.Context, address, name string, qtype uint16, recurses bool) (*dns.Msg, error) {
	query := new(dns.Msg).SetQuestion(name, qtype)
	query.RecursionDesired = recurses
	client := dns.Client{Timeout: queryTimeout}
	response, _, err := client.ExchangeContext(ctx, query, address)
	if response != nil && response.Truncated {
		client.Net = "tcp"
		response, _, err = client.ExchangeContext(ctx, query, address)
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		err = failed.Err // without the addresses, of which the local one is always new
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("did not respond: %w", err)
	case response.Rcode != dns.RcodeSuccess && response.Rcode != dns.RcodeNameError:
		return nil, errors.New("responded with " + describeCode(response.Rcode))
	}
	return response, nil
}

func describeCode(rcode int) string {
	if name, isKnown := dns.RcodeToString[rcode]; isKnown {
		return name
	}
	return "code " + strconv.Itoa(rcode)
}

// resolve returns the response of the first resolver that has one.
func (s *Solver) resolve(ctx context.Context, name string, qtype uint16) (*dns.Msg, error) {
	resolvers, err := s.resolvers()
	if err != nil {
		return nil, err
	}
	const rounds = 2 // a datagram can be lost
	for range rounds {
		for _, resolver := range resolvers {
			response, cause := exchange(ctx, resolver, name, qtype, true)
			if cause == nil {
				return response, nil
			}
			err = fmt.Errorf("asked for %s %s, the resolver %s %w", dns.TypeToString[qtype], withoutDot(name), resolver, cause)
		}
	}
	return nil, err
}

func (s *Solver) resolvers() ([]string, error) {
	if len(s.Resolvers) > 0 {
		return s.Resolvers, nil
	}
	system, err := dns.ClientConfigFromFile(resolvConf)
	if err != nil || len(system.Servers) == 0 {
		return nil, errors.New(resolvConf + " lists no resolver: set acme.dns.resolvers")
	}
	var addresses []string
	for _, ip := range system.Servers {
		addresses = append(addresses, net.JoinHostPort(ip, system.Port))
	}
	return addresses, nil
}

// A nameServer is one address of an authoritative server.
type nameServer struct {
	host, address string
}

func (n nameServer) String() string { return n.host + " (" + n.address + ")" }

// nameServersOf returns the addresses of a zone's servers. It leaves out a server without an address.
func (s *Solver) nameServersOf(ctx context.Context, zone string) (servers []nameServer, err error) {
	response, err := s.resolve(ctx, zone, dns.TypeNS)
	if err != nil {
		return nil, err
	}
	records := recordsOf[*dns.NS](response.Answer)
	if len(records) == 0 {
		records = recordsOf[*dns.NS](response.Ns) // a referral
	}
	for _, ns := range records {
		if dns.CanonicalName(ns.Hdr.Name) != zone {
			continue
		}
		for _, ip := range s.addressesOf(ctx, ns.Ns) {
			address := net.JoinHostPort(ip, dnsPort)
			if s.serverAddress != nil {
				address = s.serverAddress(ip)
			}
			servers = append(servers, nameServer{withoutDot(ns.Ns), address})
		}
	}
	return servers, nil
}

func (s *Solver) addressesOf(ctx context.Context, host string) (ips []string) {
	for _, qtype := range []uint16{dns.TypeA, dns.TypeAAAA} {
		response, err := s.resolve(ctx, host, qtype)
		if err != nil {
			continue
		}
		for _, a := range recordsOf[*dns.A](response.Answer) {
			ips = append(ips, a.A.String())
		}
		for _, a := range recordsOf[*dns.AAAA](response.Answer) {
			ips = append(ips, a.AAAA.String())
		}
	}
	return ips
}

// A reply is a name server's response, or the reason why there is none.
type reply struct {
	server   nameServer
	response *dns.Msg
	err      error
}

// askAll sends a query to all servers concurrently.
func askAll(ctx context.Context, servers []nameServer, name string, qtype uint16) []reply {
	replies := make([]reply, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() {
			response, err := exchange(ctx, server.address, name, qtype, false)
			replies[i] = reply{server, response, err}
		})
	}
	asking.Wait()
	return replies
}

// recordsOf returns the records of one type in a section of a response.
func recordsOf[R dns.RR](section []dns.RR) (records []R) {
	for _, rr := range section {
		if record, ok := rr.(R); ok {
			records = append(records, record)
		}
	}
	return records
}
