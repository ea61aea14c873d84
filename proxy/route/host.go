package route

import (
	"crypto/sha256"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
)

// A request's host and the names that workers and rules have for hosts are compared in one form:
// lower case, without port, brackets and trailing dot, IPv6 in its shortest form. A name for all
// hosts of a domain, "*.example.org", is ".example.org" here, the end that these hosts have in
// common.

// hostOf returns a request's host in this form. It appends to scratch what must be written
// differently.
func hostOf(h string, scratch []byte) (string, []byte) {
	if strings.HasPrefix(h, "[") {
		if end := strings.IndexByte(h, ']'); end > 0 {
			if a, err := netip.ParseAddr(h[1:end]); err == nil {
				start := len(scratch)
				scratch = a.AppendTo(scratch)
				return view(scratch[start:]), scratch
			}
		}
		return h, scratch // never reached: http1.ValidHost refuses it
	}
	if end := strings.LastIndexByte(h, ':'); end >= 0 {
		h = h[:end]
	}
	h = strings.TrimSuffix(h, ".")
	if !capitals(h) {
		return h, scratch
	}
	start := len(scratch)
	scratch = append(scratch, h...)
	for i, c := range scratch[start:] {
		if 'A' <= c && c <= 'Z' {
			scratch[start+i] = c + 'a' - 'A'
		}
	}
	return view(scratch[start:]), scratch
}

func capitals(s string) bool {
	for i := range len(s) {
		if 'A' <= s[i] && s[i] <= 'Z' {
			return true
		}
	}
	return false
}

// nameOf returns an alias of a worker, or a host of a rule, in this form. People write them as they
// know them: with a port, an IPv6 address with or without brackets, a name in their own script.
func nameOf(name string) string {
	if a, err := netip.ParseAddr(name); err == nil {
		return a.String()
	}
	domain, all := strings.CutPrefix(name, "*.")
	domain, _ = hostOf(domain, nil)
	if strings.ContainsFunc(domain, func(r rune) bool { return r > unicode.MaxASCII }) {
		if ascii, err := idna.Lookup.ToASCII(domain); err == nil { // what browsers send
			domain = ascii
		}
	}
	if all {
		return "." + domain
	}
	return domain
}

// shown returns a name as people write it.
func shown(name string) string {
	if strings.HasPrefix(name, ".") {
		return "*" + name
	}
	return name
}

// covers says whether one of the names is that of the host.
func covers(names []string, host string) bool {
	for _, n := range names {
		if n == host || strings.HasPrefix(n, ".") && strings.HasSuffix(host, n) {
			return true
		}
	}
	return false
}

// aliases are the names of a vhost.
type aliases struct {
	as    []string // as received
	names []string // as nameOf returns them, sorted, each once
	key   string   // identifies the set of names, and whether other hosts are served
	every bool     // "*" is among them: it stands for all hosts
	only  bool     // other hosts are never served: an operator has named these for a fixed worker
}

func newAliases(as []string, fixed bool) *aliases {
	names := make([]string, len(as))
	for i, a := range as {
		names[i] = nameOf(a)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	a := &aliases{as: as, names: names, key: strings.Join(names, ","), every: slices.Contains(names, "*")} // no name can contain a comma
	if a.only = fixed && !a.every; a.only {
		a.key += ","
	}
	if len(a.key) > 2*sha256.Size { // requests hash the key, so it must be short
		sum := sha256.Sum256([]byte(a.key))
		a.key = string(sum[:])
	}
	return a
}

// are says whether these are the aliases of a worker.
func (a *aliases) are(as []string, fixed bool) bool {
	return a.only == (fixed && !a.every) && slices.Equal(a.as, as)
}

// has says whether a is one of the names. It does not look whether ".example.org" covers it.
func (a *aliases) has(name string) bool {
	if a.every {
		return true
	}
	if len(a.names) < 16 {
		return slices.Contains(a.names, name)
	}
	_, found := slices.BinarySearch(a.names, name)
	return found
}

func (a *aliases) equal(b *aliases) bool { return a == b || a.key == b.key }

// alias returns the name by which workers know a host: its own, else that of the smallest domain
// around it. So does Tomcat.
func (t *Table) alias(host string) (name string, known bool) {
	const longest = 253 // of any domain name
	if _, known = t.aliases.get(host); known || t.domains == 0 || len(host) > longest {
		return host, known
	}
	for dot := 0; dot < len(host); dot++ {
		if host[dot] == '.' {
			if _, known = t.aliases.get(host[dot:]); known {
				return host[dot:], true
			}
		}
	}
	return host, false
}
