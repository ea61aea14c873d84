package listenertls

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// servedNames are the names for which a listener has a certificate file.
type servedNames struct {
	current certificateIndex
	former  map[string]formerCertificate // the other names that the files had, including wildcards
}

// missingNames returns the DNS names of cert that x does not cover, in lower case.
func (x certificateIndex) missingNames(cert *tls.Certificate) (names []string) {
	for _, name := range cert.Leaf.DNSNames {
		name = strings.ToLower(name)
		if !x.covers(name) {
			names = append(names, name)
		}
	}
	return names
}

// addFormerNames adds the former certificates of the pairs to their index, for the names that it lacks.
func (c *Certificates) addFormerNames(index certificateIndex, pairs []config.Certificate) *servedNames {
	names := &servedNames{current: maps.Clone(index), former: map[string]formerCertificate{}}
	for _, k := range pairs {
		for _, f := range c.pairs[k].former {
			for _, name := range names.current.missingNames(f.cert) {
				index.addName(name, f.cert)
				if _, isServed := names.former[name]; !isServed {
					names.former[name] = f
				}
			}
		}
	}
	return names
}

// A Gap describes clients for which a replica lacks a certificate, or will after a restart.
type Gap struct {
	Detail string // continues a sentence that starts with the replica's name
	Since  time.Time
}

// Gaps returns the certificates in use that are not valid yet, and the hosts that should have a
// certificate file but do not. It is safe for concurrent use.
//
// A host may be meant for plain HTTP. It therefore counts only if it had a certificate, or if another
// host of its site has one.
func (c *Certificates) Gaps(state *fsm.State, now time.Time) (gaps []Gap) {
	if len(c.traffic) > 0 {
		gaps = c.hostGaps(state)
	}
	chains := c.CurrentChains()
	for _, file := range slices.Sorted(maps.Keys(chains)) {
		if chain := chains[file]; now.Before(chain.Leaf.NotBefore) {
			gaps = append(gaps, Gap{fmt.Sprintf("uses the certificate %s, which %v", file, chain.CheckValid(now)), c.started})
		}
	}
	return gaps
}

func (c *Certificates) hostGaps(state *fsm.State) (gaps []Gap) {
	var dropped, missing []string
	var first formerCertificate
	isHandled := map[string]bool{} // the problems of ACME have their own codes
	for _, host := range state.Settings().ACME.Hosts {
		isHandled[host] = true
	}
	isMissing := func(host string) bool { return !c.coversHost(host) && !isHandled[host] && !isHandled[wildcardOf(host)] }
	noteDropped := func(host string) {
		if f, ok := c.formerCertificateOf(host); ok && isMissing(host) {
			if len(dropped) == 0 {
				first = f
			}
			dropped = append(dropped, host)
			isHandled[host] = true
		}
	}
	for _, site := range state.Settings().Sites {
		usesHTTPS := slices.ContainsFunc(site.Hosts, c.coversHost)
		for _, host := range site.Hosts {
			noteDropped(host)
			if usesHTTPS && isMissing(host) && isDomainName(host) {
				isHandled[host] = true
				missing = append(missing, host)
			}
		}
	}
	if slices.ContainsFunc(c.traffic, func(l *listenerTLS) bool { return len(l.names.Load().former) > 0 }) {
		for _, host := range state.Hosts() {
			noteDropped(host)
		}
	}
	if len(dropped) > 0 {
		gaps = append(gaps, Gap{fmt.Sprintf("has only a replaced certificate for %s, because the renewed %s lacks the name",
			textfmt.Some(dropped, 3), first.file), first.replaced})
	}
	if len(missing) > 0 {
		gaps = append(gaps, Gap{fmt.Sprintf("has no certificate for %s, unlike the other hosts of the site", textfmt.Some(missing, 3)), c.started})
	}
	return gaps
}

// coversHost reports whether a current file of a traffic listener covers a host.
func (c *Certificates) coversHost(host string) bool {
	return slices.ContainsFunc(c.traffic, func(l *listenerTLS) bool { return l.names.Load().current.covers(host) })
}

func (c *Certificates) formerCertificateOf(host string) (formerCertificate, bool) {
	for _, l := range c.traffic {
		former := l.names.Load().former
		for _, name := range []string{host, wildcardOf(host)} {
			if f, ok := former[name]; ok {
				return f, true
			}
		}
	}
	return formerCertificate{}, false
}

// formerCertificates returns the replaced certificates that traffic listeners still serve.
func (c *Certificates) formerCertificates() (list []formerCertificate) {
	for _, l := range c.traffic {
		former := l.names.Load().former
		for _, name := range slices.Sorted(maps.Keys(former)) {
			if !slices.Contains(list, former[name]) {
				list = append(list, former[name])
			}
		}
	}
	return list
}

// isDomainName reports whether a host is one that a CA could certify, unlike an address or localhost.
func isDomainName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && strings.Contains(host, ".")
}
