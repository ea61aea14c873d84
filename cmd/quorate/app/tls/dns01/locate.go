package dns01

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"

	"github.com/miekg/dns"
)

const (
	challengeLabel = "_acme-challenge"
	maxAliases     = 8
)

// plainName matches the names that are safe as an argument of the command. Anyone who can edit a zone chooses the
// target of its CNAME records.
var plainName = regexp.MustCompile(`^([a-z0-9_][a-z0-9_-]*\.){2,}$`)

// Locate returns the name of the TXT record for a host, which can be a wildcard. It follows the CNAME records that
// delegate the challenge, as the CA does.
func (s *Solver) Locate(ctx context.Context, host string) (string, error) {
	first := challengeLabel + "." + strings.TrimPrefix(host, "*.")
	name := dns.CanonicalName(first)
	for range maxAliases {
		found, err := s.inspect(ctx, name)
		if err != nil {
			return "", fmt.Errorf("cannot find the zone of %s: %w", withoutDot(name), err)
		}
		if found.target == "" {
			return withoutDot(name), nil
		}
		if !plainName.MatchString(found.target) {
			return "", fmt.Errorf("%s is a CNAME for %q, which is not a host name", withoutDot(name), found.target)
		}
		name = found.target
	}
	return "", fmt.Errorf("the CNAME records at %s form a loop, or a chain of %d or more", first, maxAliases)
}

// A nameInfo locates the records of a name. Its names are canonical, with the final dot.
type nameInfo struct {
	zone   string
	target string // of the name's own CNAME record, or ""
}

// inspect queries the servers of the enclosing zone for a canonical name.
func (s *Solver) inspect(ctx context.Context, name string) (nameInfo, error) {
	parent := parentOf(name)
	zone, err := s.enclosingZone(ctx, parent)
	if err != nil {
		return nameInfo{}, err
	}
	servers, err := s.nameServersOf(ctx, zone)
	if err != nil {
		return nameInfo{}, err
	}
	response, err := s.ask(ctx, servers, name)
	if err != nil {
		return nameInfo{}, err
	}
	target := aliasTarget(response, name)
	if target == "" {
		if isApex(response, name) {
			zone = name
		}
		return nameInfo{zone: zone}, nil
	}

	// A wildcard such as *.shop.example gives every absent name a CNAME, which a TXT record at that name overrides.
	absent := "quorate-" + strings.ToLower(rand.Text()) + "." + parent
	response, err = s.ask(ctx, servers, absent)
	if err != nil {
		return nameInfo{}, err
	}
	if aliasTarget(response, absent) == target {
		target = ""
	}
	return nameInfo{zone: zone, target: target}, nil
}

// enclosingZone returns the nearest name, at or above the given one, that has an SOA record.
func (s *Solver) enclosingZone(ctx context.Context, name string) (string, error) {
	for zone := name; zone != ""; zone = parentOf(zone) {
		response, err := s.resolve(ctx, zone, dns.TypeSOA)
		if err != nil && s.isAlias(ctx, zone) {
			continue // the resolver has failed at the alias's target, and an alias is never a zone
		} else if err != nil {
			return "", err
		}
		if hasRecord(response.Answer, zone, dns.TypeSOA) {
			return zone, nil
		}
	}
	return "", fmt.Errorf("the resolvers know no zone that contains %s: check acme.dns.resolvers", withoutDot(name))
}

// isAlias reports whether a name has a CNAME record. A resolver does not follow it for this query.
func (s *Solver) isAlias(ctx context.Context, name string) bool {
	response, err := s.resolve(ctx, name, dns.TypeCNAME)
	return err == nil && aliasTarget(response, name) != ""
}

// ask queries a zone's servers for the SOA record of a name. If none responds, as behind a firewall,
// it queries the resolvers.
func (s *Solver) ask(ctx context.Context, servers []nameServer, name string) (*dns.Msg, error) {
	for _, r := range askAll(ctx, servers, name, dns.TypeSOA) {
		if r.err == nil && (r.response.Authoritative || isApex(r.response, name)) {
			return r.response, nil
		}
	}
	return s.resolve(ctx, name, dns.TypeSOA)
}

// isApex reports whether a response shows that name is a zone of its own, on the same server or another.
func isApex(response *dns.Msg, name string) bool {
	return hasRecord(response.Answer, name, dns.TypeSOA) || hasRecord(response.Ns, name, dns.TypeNS)
}

func hasRecord(section []dns.RR, name string, rrtype uint16) bool {
	for _, rr := range section {
		if rr.Header().Rrtype == rrtype && dns.CanonicalName(rr.Header().Name) == name {
			return true
		}
	}
	return false
}

// aliasTarget returns the target of the CNAME record of name, or "".
func aliasTarget(response *dns.Msg, name string) string {
	for _, cname := range recordsOf[*dns.CNAME](response.Answer) {
		if dns.CanonicalName(cname.Hdr.Name) == name {
			return dns.CanonicalName(cname.Target)
		}
	}
	return ""
}

// parentOf removes the first label of a name. It returns "" for a top-level domain.
func parentOf(name string) string {
	_, parent, _ := strings.Cut(name, ".")
	return parent
}
