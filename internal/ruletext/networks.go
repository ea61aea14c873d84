package ruletext

import "net/netip"

// ParseNetworks parses networks and addresses. "all" stands for every address and "none" for no
// address.
func ParseNetworks(list []string) (all []netip.Prefix) {
	for _, s := range list {
		if s == "all" {
			return []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
		}
		if a, err := netip.ParseAddr(s); err == nil {
			all = append(all, netip.PrefixFrom(a, a.BitLen()))
		} else if p, err := netip.ParsePrefix(s); err == nil {
			all = append(all, p)
		}
	}
	return all
}
