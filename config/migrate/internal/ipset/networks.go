// Package ipset computes who may come in: sets of addresses.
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

// Set are the addresses in some prefixes, which are sorted. None of them contains another one.
type Set []netip.Prefix

// Everybody is each address.
var Everybody = Set{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// Loopback are the addresses of this machine alone.
var Loopback = Set{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

// All says whether it has each address.
func (n Set) All() bool { return slices.Equal(n, Everybody) }

// Compare is the order of a set: by address, and each network before those in it.
func Compare(a, b netip.Prefix) int { return cmp.Or(a.Addr().Compare(b.Addr()), a.Bits()-b.Bits()) }

// Has says whether a whole network is in the set.
func (n Set) Has(p netip.Prefix) bool {
	i, same := slices.BinarySearchFunc(n, p, Compare)
	return same || i > 0 && n[i-1].Bits() <= p.Bits() && n[i-1].Contains(p.Addr())
}

// Or has the addresses of both.
func (n Set) Or(m Set) Set {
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

// And has the addresses that are in both.
func (n Set) And(m Set) Set {
	var both Set
	for _, a := range n {
		for _, b := range m {
			switch {
			case !a.Overlaps(b):
			case a.Bits() > b.Bits():
				both = append(both, a)
			default:
				both = append(both, b)
			}
		}
	}
	return Set(nil).Or(both)
}

// Without has the addresses of n that are not in m.
func (n Set) Without(m Set) Set {
	for _, b := range m {
		var left Set
		for _, a := range n {
			left = append(left, cut(a, b)...)
		}
		n = left
	}
	return n
}

// cut returns what is left of a without b.
func cut(a, b netip.Prefix) Set {
	switch {
	case !a.Overlaps(b):
		return Set{a}
	case a.Bits() >= b.Bits():
		return nil
	}
	upper := a.Addr().AsSlice()
	upper[a.Bits()/8] |= 0x80 >> (a.Bits() % 8)
	middle, _ := netip.AddrFromSlice(upper)
	return append(cut(netip.PrefixFrom(a.Addr(), a.Bits()+1), b), cut(netip.PrefixFrom(middle, a.Bits()+1), b)...)
}

// Strings returns the prefixes as a configuration has them.
func (n Set) Strings() []string {
	list := make([]string, len(n))
	for i, p := range n {
		list[i] = p.String()
	}
	return list
}

// Read reads a word of Require ip or Allow from: an address, a network, or the beginning of one, such as
// 10.33.144. Names are not known, except for that of this machine.
func Read(s string) (Set, bool) {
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
		if err != nil || aerr != nil || !m.Is4() || !a.Is4() {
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

// Beginning has the addresses whose text begins so: "10.1" is for 10.1.0.1 and for 10.15.0.1. It returns false for a text
// without a dot, as addresses of IPv6 may begin with it, too.
func Beginning(text string) (n Set, ok bool) {
	parts := strings.Split(text, ".")
	last := len(parts) - 1
	if last < 1 || last > 3 {
		return nil, false
	}
	ok = true
	var add func(from, size int) // numbers in place of the last part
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

// ReadOne is network for one network, as text.
func ReadOne(s string) (string, bool) {
	n, ok := Read(s)
	if !ok || len(n) != 1 {
		return "", false
	}
	return n[0].String(), true
}
