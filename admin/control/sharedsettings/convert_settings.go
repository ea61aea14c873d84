package sharedsettings

import (
	"math"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// ClampInt32 converts a non-negative setting to an int that has the same value on 32-bit and 64-bit
// replicas.
func ClampInt32[T ~int64](v T) int { return int(min(v, math.MaxInt32)) }

// FromConfig converts the shared section of the configuration to the replicated settings.
func FromConfig(h config.Shared, voters int) *fsm.Settings {
	s := &fsm.Settings{
		Voters:            voters,
		DefaultBalancer:   h.DefaultBalancer,
		MaxWorkers:        h.Limits.Workers,
		MaxAliases:        h.Limits.AliasesPerWorker,
		MaxContexts:       h.Limits.ContextsPerWorker,
		UseAlias:          "auto",
		NoContextStatus:   h.NoContextStatus,
		UnavailableStatus: h.UnavailableStatus,
		Recalculation:     fsm.DefaultSettings().Recalculation, // has no effect and no key, but is part of the encoding
		RemoveDelay:       h.RemoveDelay.Milliseconds(),
		Deterministic:     h.Failover == "deterministic",
		MaxAttempts:       AutoToPtr(h.MaxAttempts),
		FloatingIPs:       append([]string(nil), h.FloatingIPs...),
		ACME:              acmeInLog(h.ACME),
		ServeWithoutSite:  h.ServeWithoutSite,
		Affinity: fsm.Affinity{
			Mode:      h.Affinity.Mode,
			Delimiter: h.Affinity.Delimiter,
			Cookie:    h.Affinity.Cookie.Or(""),
			PathParam: h.Affinity.PathParameter.Or(""),
			Sticky:    AutoToPtr(h.Affinity.Sticky),
			Force:     AutoToPtr(h.Affinity.Force),
			Drop:      AutoToPtr(h.Affinity.Remove),
			SameSite:  h.Affinity.SameSite.Or(""),
			Secure:    AutoToPtr(h.Affinity.Secure),
		},
	}
	if h.UseAlias.Given {
		s.UseAlias = strconv.FormatBool(h.UseAlias.Value)
	}
	s.WaitWorker = secondsInLog(h.WaitWorker)
	s.Rules = slices.Grow(s.Rules, len(h.Rules))
	for _, r := range h.Rules {
		s.Rules = append(s.Rules, ruleInLog(r))
	}
	for _, a := range h.Applications {
		s.Applications = append(s.Applications, applicationInLog(a))
	}
	for _, site := range h.Sites {
		s.Sites = append(s.Sites, fsm.Site{Hosts: site.Hosts, Path: site.Path, Balancer: site.Balancer})
	}
	for _, z := range h.Zones {
		s.Zones = append(s.Zones, fsm.Zone{Name: z.Name, Networks: networksInLog(z.Networks)})
	}
	return s
}

// ToConfig is the inverse of FromConfig. It allows the replicated settings to be compared and
// printed key by key.
func ToConfig(s *fsm.Settings) config.Shared {
	h := config.Shared{
		Voters:            config.Auto[int]{Given: true, Value: s.Voters},
		DefaultBalancer:   s.DefaultBalancer,
		Limits:            config.SharedLimits{Workers: s.MaxWorkers, AliasesPerWorker: s.MaxAliases, ContextsPerWorker: s.MaxContexts},
		UseAlias:          config.Auto[bool]{Given: s.UseAlias != "auto", Value: s.UseAlias == "true"},
		NoContextStatus:   s.NoContextStatus,
		UnavailableStatus: s.UnavailableStatus,
		RemoveDelay:       time.Duration(s.RemoveDelay) * time.Millisecond,
		Failover:          "load_balanced",
		MaxAttempts:       ptrToAuto(s.MaxAttempts),
		FloatingIPs:       s.FloatingIPs,
		ACME:              acmeInFile(s.ACME),
		ServeWithoutSite:  s.ServeWithoutSite,
		Affinity: config.Affinity{
			Mode:          s.Affinity.Mode,
			Delimiter:     s.Affinity.Delimiter,
			Cookie:        config.Auto[string]{Given: s.Affinity.Cookie != "", Value: s.Affinity.Cookie},
			PathParameter: config.Auto[string]{Given: s.Affinity.PathParam != "", Value: s.Affinity.PathParam},
			Sticky:        ptrToAuto(s.Affinity.Sticky),
			Force:         ptrToAuto(s.Affinity.Force),
			Remove:        ptrToAuto(s.Affinity.Drop),
			SameSite:      config.Auto[string]{Given: s.Affinity.SameSite != "", Value: s.Affinity.SameSite},
			Secure:        ptrToAuto(s.Affinity.Secure),
		},
	}
	if s.Deterministic {
		h.Failover = "deterministic"
	}
	h.WaitWorker = secondsInFile(s.WaitWorker)
	h.Rules = slices.Grow(h.Rules, len(s.Rules))
	for _, r := range s.Rules {
		h.Rules = append(h.Rules, RuleInFile(r))
	}
	for _, a := range s.Applications {
		h.Applications = append(h.Applications, applicationInFile(a))
	}
	for _, site := range s.Sites {
		h.Sites = append(h.Sites, config.Site{Hosts: site.Hosts, Path: site.Path, Balancer: site.Balancer})
	}
	for _, z := range s.Zones {
		h.Zones = append(h.Zones, config.Zone{Name: z.Name, Networks: networksInFile(z.Networks)})
	}
	return h
}

func networksInLog(networks []netip.Prefix) (list []string) {
	for _, network := range networks {
		list = append(list, network.String())
	}
	return list
}

// networksInFile is the inverse of networksInLog.
func networksInFile(list []string) (networks []netip.Prefix) {
	for _, text := range list {
		network, _ := netip.ParsePrefix(text) // networksInLog has written it
		networks = append(networks, network)
	}
	return networks
}

func ptrToAuto[T any](p *T) config.Auto[T] {
	if p == nil {
		return config.Auto[T]{}
	}
	return config.Auto[T]{Given: true, Value: *p}
}

// AutoToPtr returns a pointer to the value, or nil if the setting is auto.
func AutoToPtr[T any](a config.Auto[T]) *T {
	if !a.Given {
		return nil
	}
	return &a.Value
}

// settingsDifferences compares settings in their configuration file form. It also lists the keys that
// differ only in masked values.
func settingsDifferences(a, b *fsm.Settings, disclosure fsm.Disclosure) []config.Difference {
	all := config.Differences(ToConfig(a), ToConfig(b))
	x := disclosure.Settings(a)
	y := disclosure.Settings(b)
	if x == a && y == b {
		return all
	}
	shown := config.Differences(ToConfig(x), ToConfig(y))
	for i := range all {
		all[i].A, all[i].B = "a secret", "another secret" // placeholders, shown if the values differ only in a secret
		for _, d := range shown {
			if d.Key == all[i].Key {
				all[i] = d
			}
		}
	}
	return all
}

// secondsInLog converts an optional duration to whole seconds.
func secondsInLog(d config.Auto[time.Duration]) *int {
	if !d.Given {
		return nil
	}
	return new(ClampInt32(d.Value / time.Second))
}

// secondsInFile is the inverse of secondsInLog.
func secondsInFile(seconds *int) config.Auto[time.Duration] {
	if seconds == nil {
		return config.Auto[time.Duration]{}
	}
	return config.Auto[time.Duration]{Given: true, Value: time.Duration(*seconds) * time.Second}
}
