package rules

import (
	"cmp"
	"net/netip"
	"slices"
	"sort"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file describes what a rule covers, for the analyses that route sample requests.

// Forwards reports whether the requests that r matches can reach a worker.
func (r *Rule) Forwards() bool {
	if r.Action == "files" {
		return r.files().ToWorkers
	}
	return r.Action == "" || r.Action == "route"
}

// HasOwnResponse reports whether the action of r reaches neither a worker nor a file.
func (r *Rule) HasOwnResponse() bool {
	return r.Action == "reject" || r.Action == "redirect" || r.Action == "respond"
}

// ReplacesPath reports whether r has replace_prefix or rewrite_path.
func (r *Rule) ReplacesPath() bool { return r.keys&(1<<keyReplacePrefix) != 0 }

// WorkerPrefix returns a prefix of the paths that r matches, after r has replaced or rewritten them.
func (r *Rule) WorkerPrefix() string {
	prefix := r.commonPrefix()
	if r.RewritePath != "" {
		prefix, _, _ = strings.Cut(r.RewritePath, "$")
	} else if r.ReplacesPath() {
		prefix = r.replacement
	}
	return cmp.Or(strings.TrimSuffix(prefix, "/"), "/")
}

// BlockingKey returns the key with which the rule blocks clients, and the address of one blocked
// client. The key is "" if the rule blocks no one. A rule that rejects a whole host is treated as
// retiring the host name, not as access control.
func (r *Rule) BlockingKey() (key string, stranger netip.Addr) {
	addresses := []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, 1}), netip.AddrFrom4([4]byte{10, 0, 0, 1}), netip.MustParseAddr("2001:db8::1")}
	if len(r.ClientNetworks) > 0 {
		addresses = []netip.Addr{r.ClientNetworks[0].Addr()}
	}
	coversWholeHost := len(r.ClientNetworks) == 0 && r.Path == "" && strings.Trim(r.commonPrefix(), "/") == ""
	switch {
	case r.Rejects() && !coversWholeHost:
		return "action", addresses[0]
	case r.keys&(1<<keyAllowClients) != 0:
		if i := slices.IndexFunc(addresses, func(a netip.Addr) bool { return !containsAddr(r.allowed, a) }); i >= 0 {
			return "allow_clients", addresses[i]
		}
	case r.ClientCertificate == "required":
		return "client_certificate", addresses[0]
	}
	if r.auth != nil {
		return "auth", addresses[0]
	}
	return "", stranger
}

// ContextsBelow returns those of the sorted context paths that start like the paths of r.
func (r *Rule) ContextsBelow(contexts []string) []string {
	if r.Path != "" {
		return nil
	}
	begin := r.commonPrefix()
	first, _ := slices.BinarySearch(contexts, begin)
	contexts = contexts[first:]
	return contexts[:sort.Search(len(contexts), func(i int) bool { return !strings.HasPrefix(contexts[i], begin) })]
}

// SamplePath returns the path that a client of r requests to reach the given path on a worker.
func (r *Rule) SamplePath(path string) string {
	switch {
	case r.Path != "":
		return r.Path
	case r.RewritePath != "":
		return strings.TrimSuffix(r.commonPrefix(), "/") + "/-"
	case r.ReplacesPath():
		return r.prefix + strings.TrimPrefix(path, r.replacement)
	}
	return path
}

// OnlyAction returns the match of a request to which nothing applies but the action of r, which can be nil.
func OnlyAction(r *Rule) Matched { return Matched{ruleForKey: [keyCount]*Rule{keyAction: r}} }

// A HostClass is equal for host names to which the same rules apply.
type HostClass struct {
	named    *ruleHost
	patterns uint64 // sum of the hashes of the host patterns that match the name
}

// ClassOf returns the class of a normalized host name.
func (s *Set) ClassOf(name string) HostClass {
	c := HostClass{named: s.index.lookup(name)}
	for _, h := range s.index.patterns {
		if ruletext.MatchHost(h.pattern, name) {
			c.patterns += xxhash.Sum64String(h.pattern)
		}
	}
	return c
}
