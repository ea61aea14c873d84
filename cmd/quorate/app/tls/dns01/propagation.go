package dns01

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/quorate/quorate/internal/syncutil"
)

const (
	defaultPollInterval = 2 * time.Second
	// maxSilentPolls is how often in a row a server can fail before the others suffice. The CA skips it too.
	maxSilentPolls = 3

	laggingAdvice = "for a slow server, raise acme.dns.propagation_timeout; if the CA sees another view of the zone, " +
		"set acme.dns.resolvers, or acme.dns.propagation_delay if this server chooses the view by the client's address"
	silentAdvice = "if this replica cannot reach the name servers, set acme.dns.propagation_delay"
)

// Await waits until all name servers of the record's zone that respond have its value.
func (s *Solver) Await(ctx context.Context, r Record) error {
	if s.PropagationDelay > 0 {
		return syncutil.Sleep(ctx, s.PropagationDelay)
	}
	name := dns.Fqdn(r.Name)
	found, err := s.inspect(ctx, name)
	if err != nil {
		return fmt.Errorf("cannot find the zone of %s: %w", r.Name, err)
	}
	servers, err := s.nameServersOf(ctx, found.zone)
	if err != nil {
		return fmt.Errorf("cannot find the name servers of %s: %w", r.Name, err)
	}

	deadline := time.Now().Add(s.PropagationTimeout)
	check := propagationCheck{value: r.Value, silentPolls: map[string]int{}}
	for {
		err := check.judge(askAll(ctx, servers, name, dns.TypeTXT))
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the TXT record %s is not visible after %s: %w", r.Name, s.PropagationTimeout, err)
		}
		if err := syncutil.Sleep(ctx, cmp.Or(s.pollInterval, defaultPollInterval)); err != nil {
			return fmt.Errorf("waiting for the TXT record %s: %w", r.Name, err)
		}
	}
}

// A propagationCheck judges consecutive polls of a zone's servers.
type propagationCheck struct {
	value       string
	silentPolls map[string]int // by host, the consecutive polls in which none of its addresses responded
}

// judge returns nil if the CA can be asked to validate, and otherwise an error that names one server.
func (c *propagationCheck) judge(replies []reply) error {
	var lagging error
	hasResponded := map[string]bool{}
	failures := map[string]error{} // by host
	for _, r := range replies {
		host := r.server.host
		switch {
		case r.err != nil:
			failures[host] = fmt.Errorf("%s %w; %s", r.server, r.err, silentAdvice)
		case !r.response.Authoritative:
			failures[host] = fmt.Errorf("%s responded without authority; %s", r.server, silentAdvice)
		default:
			hasResponded[host] = true
			if !c.hasValue(r.response) {
				lagging = fmt.Errorf("%s responded with %s; %s", r.server, describeAnswer(r.response), laggingAdvice)
			}
		}
	}

	var silent error
	for host := range hasResponded {
		c.silentPolls[host] = 0
		delete(failures, host) // one address suffices, because this host may lack IPv6
	}
	for host, failure := range failures {
		c.silentPolls[host]++
		if c.silentPolls[host] < maxSilentPolls || len(hasResponded) == 0 {
			silent = failure
		}
	}
	if len(replies) == 0 {
		return errors.New("the resolvers know no address of the zone's name servers; set acme.dns.resolvers or acme.dns.propagation_delay")
	}
	return cmp.Or(lagging, silent)
}

func (c *propagationCheck) hasValue(response *dns.Msg) bool {
	for _, txt := range recordsOf[*dns.TXT](response.Answer) {
		if strings.Join(txt.Txt, "") == c.value {
			return true
		}
	}
	return false
}

// describeAnswer describes a response that lacks the value.
func describeAnswer(response *dns.Msg) string {
	switch {
	case response.Rcode != dns.RcodeSuccess:
		return describeCode(response.Rcode)
	case len(recordsOf[*dns.TXT](response.Answer)) > 0:
		return "only other TXT values"
	}
	return "no TXT record"
}
