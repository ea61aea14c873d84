// Package ipset implements the sets of IP addresses that the conversion of access rules needs.
package ipset

import (
	"cmp"
	"math/bits"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Set is a set of IP addresses, represented as sorted, non-overlapping prefixes.
type Set []netip.Prefix

// AllAddresses contains every IPv4 and IPv6 address.
var AllAddresses = Set{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// Loopback contains the IPv4 and IPv6 loopback addresses.
var Loopback = Set{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

// IsAll reports whether n equals AllAddresses.
func (n Set) IsAll() bool { return slices.Equal(n, AllAddresses) }

// Compare orders prefixes by address, with a network before its subnets.
func Compare(a, b netip.Prefix) int { return cmp.Or(a.Addr().Compare(b.Addr()), a.Bits()-b.Bits()) }

// Contains reports whether one prefix of the set contains all of p.
func (n Set) Contains(p netip.Prefix) bool {
	i, same := slices.BinarySearchFunc(n, p, Compare)
	if same {
		return true
	}
	return i > 0 && n[i-1].Bits() <= p.Bits() && n[i-1].Contains(p.Addr())
}

// Union returns the addresses that are in n or m.
func (n Set) Union(m Set) Set {
	whole := slices.Concat(n, m)
	slices.SortFunc(whole, Compare)
	var all Set
	for _, p := range whole {
		if len(all) == 0 || !all[len(all)-1].Overlaps(p) {
			all = append(all, p)
		}
	}
	return all
}

// Intersect returns the addresses that are in both n and m.
func (n Set) Intersect(m Set) Set {
	within := func(some, other Set) Set {
		return slices.DeleteFunc(slices.Clone(some), func(p netip.Prefix) bool { return !other.Contains(p) })
	}
	return within(n, m).Union(within(m, n))
}

// Subtract returns the addresses of n that are not in m.
func (n Set) Subtract(m Set) Set {
	for _, b := range m {
		var left Set
		for _, a := range n {
			left = append(left, subtractPrefix(a, b)...)
		}
		n = left
	}
	return n
}

// subtractPrefix returns the addresses of prefix a that are not in prefix b.
func subtractPrefix(a, b netip.Prefix) Set {
	switch {
	case !a.Overlaps(b):
		return Set{a}
	case a.Bits() >= b.Bits():
		return nil
	}
	upper := a.Addr().AsSlice()
	upper[a.Bits()/8] |= 0x80 >> (a.Bits() % 8)
	middle, _ := netip.AddrFromSlice(upper)
	return append(subtractPrefix(netip.PrefixFrom(a.Addr(), a.Bits()+1), b), subtractPrefix(netip.PrefixFrom(middle, a.Bits()+1), b)...)
}

// Strings returns the prefixes in CIDR notation.
func (n Set) Strings() []string {
	list := make([]string, len(n))
	for i, p := range n {
		list[i] = p.String()
	}
	return list
}

// Parse parses an argument of "Require ip" or "Allow from": an address, a network, or a partial
// address such as 10.33.144. The only hostname that it accepts is localhost.
func Parse(s string) (Set, bool) {
	if strings.EqualFold(s, "localhost") {
		return Set{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("::1/128")}, true
	}
	if p, err := netip.ParsePrefix(s); err == nil {
		return Set{p.Masked()}, true
	}
	if a, err := netip.ParseAddr(s); err == nil {
		return Set{netip.PrefixFrom(a, a.BitLen())}, true
	}
	if address, mask, ok := strings.Cut(s, "/"); ok { // 10.0.0.0/255.0.0.0
		m, err := netip.ParseAddr(mask)
		a, aerr := netip.ParseAddr(address)
		isMask := err == nil && m.Is4()
		isAddress := aerr == nil && a.Is4()
		if !isMask || !isAddress {
			return nil, false
		}
		ones, bits := net.IPMask(m.AsSlice()).Size()
		if bits == 0 {
			return nil, false
		}
		return Set{netip.PrefixFrom(a, ones).Masked()}, true
	}
	parts := strings.Split(strings.TrimSuffix(s, "."), ".")
	if len(parts) > 3 || parts[0] == "" {
		return nil, false
	}
	whole := append(slices.Clone(parts), "0", "0", "0")[:4]
	a, err := netip.ParseAddr(strings.Join(whole, "."))
	if err != nil {
		return nil, false
	}
	return Set{netip.PrefixFrom(a, 8*len(parts))}, true
}

// WithTextPrefix returns the IPv4 addresses whose dotted form starts with text: "10.1" matches both
// 10.1.0.1 and 10.15.0.1. It returns false if text has no dot, because IPv6 addresses could then
// also match.
func WithTextPrefix(text string) (n Set, ok bool) {
	parts := strings.Split(text, ".")
	last := len(parts) - 1
	if last < 1 || last > 3 {
		return nil, false
	}
	ok = true
	// add appends the networks whose octet starts with the last part of the text, bisecting the
	// given range of octet values.
	var add func(from, size int)
	add = func(from, size int) {
		fit := 0
		for i := range size {
			if strings.HasPrefix(strconv.Itoa(from+i), parts[last]) {
				fit++
			}
		}
		switch fit {
		case 0:
		case size:
			whole := append(slices.Clone(parts[:last]), strconv.Itoa(from), "0", "0", "0")[:4]
			a, err := netip.ParseAddr(strings.Join(whole, "."))
			ok = ok && err == nil
			n = append(n, netip.PrefixFrom(a, 8*len(parts)+1-bits.Len(uint(size))))
		default:
			add(from, size/2)
			add(from+size/2, size/2)
		}
	}
	add(0, 256)
	return n, ok && len(n) > 0
}
