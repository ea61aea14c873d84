// Package hostname normalizes and compares host names.
//
// Request hosts, worker aliases and rule hosts are compared in a normalized form: lower case,
// without port, brackets or trailing dots, and with IPv6 addresses in their shortest form. A
// wildcard such as "*.example.org" is stored as the suffix ".example.org".
package hostname

import (
	"net/netip"
	"strings"
	"unicode"

	"github.com/quorate/quorate/internal/bytesconv"
	"golang.org/x/net/idna"
)

// Normalize returns the normalized form of a request's host. If the host has to be rewritten,
// the result is appended to scratch.
func Normalize(h string, scratch []byte) (string, []byte) {
	if strings.HasPrefix(h, "[") {
		if end := strings.IndexByte(h, ']'); end > 0 {
			if a, err := netip.ParseAddr(h[1:end]); err == nil {
				start := len(scratch)
				scratch = a.AppendTo(scratch)
				return bytesconv.UnsafeString(scratch[start:]), scratch
			}
		}
		return h, scratch // unreachable: http1.ValidHost rejects such a host
	}
	var found uint8
	for i := range len(h) {
		found |= byteClasses[h[i]]
	}
	if found&colon != 0 {
		h = h[:strings.LastIndexByte(h, ':')]
	}
	for strings.HasSuffix(h, ".") { // strings.TrimRight costs every request a call
		h = h[:len(h)-1]
	}
	if found&upperCase == 0 {
		return h, scratch
	}
	start := len(scratch)
	scratch = append(scratch, h...)
	for i, c := range scratch[start:] {
		if 'A' <= c && c <= 'Z' {
			scratch[start+i] = c + 'a' - 'A'
		}
	}
	return bytesconv.UnsafeString(scratch[start:]), scratch
}

// The classes of the bytes that Normalize must act on.
const (
	colon = 1 << iota
	upperCase
)

// byteClasses lets Normalize find both classes in one pass.
var byteClasses = func() (classes [256]uint8) {
	classes[':'] = colon
	for c := 'A'; c <= 'Z'; c++ {
		classes[c] = upperCase
	}
	return classes
}()

// NormalizeAlias returns the normalized form of a worker's alias or a rule's host. It accepts the
// forms that operators write: with a port, IPv6 with or without brackets, and internationalized
// domain names.
func NormalizeAlias(name string) string {
	if a, err := netip.ParseAddr(name); err == nil {
		return a.String()
	}
	domain, all := strings.CutPrefix(name, "*.")
	domain, _ = Normalize(domain, nil)
	if strings.ContainsFunc(domain, func(r rune) bool { return r > unicode.MaxASCII }) {
		if ascii, err := idna.Lookup.ToASCII(domain); err == nil { // convert to Punycode, the form in which browsers send the host
			domain = ascii
		}
	}
	if all {
		return "." + domain
	}
	return domain
}

// IsSpellingOf reports whether an alias differs from a normalized name only in case, port, trailing dots or
// the form of a wildcard. Unlike NormalizeAlias, it allocates nothing, and converts neither IPv6 addresses
// nor internationalized names.
func IsSpellingOf(alias, name string) bool {
	if strings.Count(alias, ":") == 1 {
		alias, _, _ = strings.Cut(alias, ":")
	}
	if strings.HasPrefix(alias, "*.") {
		alias = alias[1:]
	}
	return strings.EqualFold(strings.TrimRight(alias, "."), name)
}

// Display converts a normalized wildcard back to the "*.example.org" form.
func Display(name string) string {
	if strings.HasPrefix(name, ".") {
		return "*" + name
	}
	return name
}

// Matches reports whether any of the normalized names matches host, exactly or as a wildcard.
func Matches(names []string, host string) bool {
	for _, n := range names {
		if n == host || (strings.HasPrefix(n, ".") && strings.HasSuffix(host, n)) {
			return true
		}
	}
	return false
}
