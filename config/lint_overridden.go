package config

import (
	"net/netip"
	"slices"
)

// An OverriddenRestriction is an access key that never takes effect, because an earlier rule matches the same requests
// and admits more of them. It is no warning of this package: package sharedsettings reports it, together with the other
// access rules that do not protect.
type OverriddenRestriction struct {
	Rule, By int // indexes in shared.rules
	Key      string
}

// OverriddenRestrictions lists the overridden restrictions of valid rules. inTransition is set for a cluster that still
// routes like 0.8.0.
func OverriddenRestrictions(rules []Rule, inTransition bool) (list []OverriddenRestriction) {
	if !slices.ContainsFunc(rules, func(r Rule) bool { return r.restrictsAccess() }) {
		return nil
	}
	for x := range shadowedKeys(rules, inTransition) {
		if x.opensAccess {
			list = append(list, OverriddenRestriction{Rule: x.rule, By: x.by, Key: x.key.key})
		}
	}
	return list
}

// admitsMore reports whether r's value of a key lets a request pass that the value of the other rule denies.
func (r *Rule) admitsMore(other *Rule, key string) bool {
	switch key {
	case "action":
		return other.Action == "reject" && !r.respondsLocally()
	case "allow_clients":
		return r.admitsMoreClients(other)
	case "client_certificate":
		return other.ClientCertificate == "required" && r.ClientCertificate != "required"
	case "auth":
		return other.requiresLogin() && !r.Auth.isAsStrictAs(other.Auth)
	}
	return false
}

func (r *Rule) admitsMoreClients(other *Rule) bool {
	if slices.Contains(other.AllowClients, "all") {
		return false
	}
	allowed := networksOf(other.AllowClients)
	return slices.ContainsFunc(networksOf(r.AllowClients), func(network netip.Prefix) bool {
		isMatched := len(other.Clients) == 0 || slices.ContainsFunc(other.Clients, network.Overlaps)
		return isMatched && !slices.ContainsFunc(allowed, func(outer netip.Prefix) bool { return containsNetwork(outer, network) })
	})
}

// networksOf parses a valid allow_clients.
func networksOf(list []string) (networks []netip.Prefix) {
	for _, item := range list {
		if item == "all" {
			return []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
		}
		if address, err := netip.ParseAddr(item); err == nil {
			networks = append(networks, netip.PrefixFrom(address, address.BitLen()))
		} else if network, err := netip.ParsePrefix(item); err == nil {
			networks = append(networks, network)
		}
	}
	return networks
}

func containsNetwork(outer, inner netip.Prefix) bool {
	return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
}

// isAsStrictAs reports whether the other admits every user that a admits.
func (a *RuleAuth) isAsStrictAs(other *RuleAuth) bool {
	hasSameSource := a.Type == other.Type && a.File == other.File && a.URL == other.URL
	return hasSameSource && coversAll(other.Users, a.Users, func(x, y string) bool { return x == y })
}
