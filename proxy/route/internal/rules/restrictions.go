package rules

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// This file describes the access control of rules, for the comparison of two host names.

// A Restriction is a key with which a rule denies an anonymous client.
type Restriction struct {
	Rule *Rule
	Key  string
}

// Stranger returns the address of a client that r denies, if r denies clients by their address.
func (r *Rule) Stranger() netip.Addr {
	_, stranger := r.BlockingKey()
	return cmp.Or(stranger, netip.AddrFrom4([4]byte{192, 0, 2, 1}))
}

// Restrictions returns the keys with which r denies an anonymous client with the given address.
func (r *Rule) Restrictions(client netip.Addr) (list []Restriction) {
	if r.Action == "reject" && !r.matchesWholeHosts() {
		list = append(list, Restriction{r, "action"})
	}
	if r.keys&(1<<keyAllowClients) != 0 && !containsAddr(r.allowed, client) {
		list = append(list, Restriction{r, "allow_clients"})
	}
	if r.ClientCertificate == "required" {
		list = append(list, Restriction{r, "client_certificate"})
	}
	if r.auth != nil {
		list = append(list, Restriction{r, "auth"})
	}
	return list
}

// matchesWholeHosts reports whether r tests only the host. Its rejection then retires a name, and is no access control.
func (r *Rule) matchesWholeHosts() bool {
	testsPath := r.Path != "" || r.PathRegex != "" || strings.Trim(r.PathPrefix, "/*") != ""
	testsMore := slices.ContainsFunc(r.conditions, func(c condition) bool { return c.Field != "host" })
	return !testsPath && !testsMore && len(r.Clients)+len(r.Methods) == 0
}

var accessKeysByName = map[string]ruleKey{
	"action": keyAction, "allow_clients": keyAllowClients, "client_certificate": keyClientCertificate, "auth": keyAuth,
}

// Enforces reports whether the request must pass x, because no earlier rule sets its key.
func (m *Matched) Enforces(x Restriction) bool {
	return slices.Contains(slices.Collect(m.accessRules(accessKeysByName[x.Key])), x.Rule)
}

// MatchingRules returns all rules that match f, including those that earlier ones shadow.
func (s *Set) MatchingRules(f *Request) []*Rule { return s.matchingRules(f, f.Path.Match, nil) }

// MayMatchHost returns false only if the hosts of r exclude a normalized name.
func (r *Rule) MayMatchHost(host string) bool {
	return !r.ListsHosts() || r.OtherHosts || r.ListsHost(host)
}

// ExamplePaths returns paths that r probably matches. Unless r determines their start, they are within base.
func (r *Rule) ExamplePaths(base string) []string {
	if r.Path != "" {
		return []string{r.Path}
	}
	prefix := strings.TrimSuffix(r.PathPrefix, "*")
	if ruletext.Within(base, r.PathPrefix) {
		prefix = base
	}
	directory := strings.TrimSuffix(prefix, "/") + "/"
	paths := []string{prefix, directory + "-"}
	if r.pathRegex == nil {
		return paths
	}
	for _, example := range ruletext.Examples(r.PathRegex) {
		if strings.HasPrefix(example, "/") {
			paths = append(paths, example, directory+example[1:])
		} else {
			paths = append(paths, directory+example)
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !r.pathRegex.MatchString(path) })
}
