package server

import (
	"crypto/tls"
	"math"
	"net/netip"
	"strconv"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

var (
	loopback   = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	everywhere = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
)

// clampInt32 converts a non-negative setting to an int that has the same value on 32-bit and 64-bit
// replicas.
func clampInt32[T ~int64](v T) int { return int(min(v, math.MaxInt32)) }

// settingsOf converts the shared section of the configuration to the replicated settings.
func settingsOf(h config.Shared, voters int) *fsm.Settings {
	s := &fsm.Settings{
		Voters:            voters,
		DefaultBalancer:   h.DefaultBalancer,
		MaxWorkers:        h.Limits.Workers,
		MaxAliases:        h.Limits.AliasesPerWorker,
		MaxContexts:       h.Limits.ContextsPerWorker,
		UseAlias:          "auto",
		NoContextStatus:   h.NoContextStatus,
		UnavailableStatus: h.UnavailableStatus,
		Recalculation:     h.RecalculationInterval.Milliseconds(),
		RemoveDelay:       h.RemoveDelay.Milliseconds(),
		Deterministic:     h.Failover == "deterministic",
		MaxAttempts:       autoToPtr(h.MaxAttempts),
		FloatingIPs:       append([]string(nil), h.FloatingIPs...),
		ACME:              acmeInLog(h.ACME),
		Affinity: fsm.Affinity{
			Mode:      h.Affinity.Mode,
			Delimiter: h.Affinity.Delimiter,
			Cookie:    h.Affinity.Cookie.Or(""),
			PathParam: h.Affinity.PathParameter.Or(""),
			Sticky:    autoToPtr(h.Affinity.Sticky),
			Force:     autoToPtr(h.Affinity.Force),
			Drop:      autoToPtr(h.Affinity.Remove),
			SameSite:  h.Affinity.SameSite.Or(""),
			Secure:    autoToPtr(h.Affinity.Secure),
		},
	}
	if h.UseAlias.Given {
		s.UseAlias = strconv.FormatBool(h.UseAlias.Value)
	}
	if h.WaitWorker.Given {
		seconds := clampInt32(h.WaitWorker.Value / time.Second)
		s.WaitWorker = &seconds
	}
	for _, r := range h.Rules {
		s.Rules = append(s.Rules, ruleInLog(r))
	}
	for _, a := range h.Applications {
		s.Applications = append(s.Applications, applicationInLog(a))
	}
	return s
}

// sharedOf is the inverse of settingsOf. It allows the replicated settings to be compared and
// printed key by key.
func sharedOf(s *fsm.Settings) config.Shared {
	h := config.Shared{
		Voters:                config.Auto[int]{Given: true, Value: s.Voters},
		DefaultBalancer:       s.DefaultBalancer,
		Limits:                config.SharedLimits{Workers: s.MaxWorkers, AliasesPerWorker: s.MaxAliases, ContextsPerWorker: s.MaxContexts},
		UseAlias:              config.Auto[bool]{Given: s.UseAlias != "auto", Value: s.UseAlias == "true"},
		NoContextStatus:       s.NoContextStatus,
		UnavailableStatus:     s.UnavailableStatus,
		RecalculationInterval: time.Duration(s.Recalculation) * time.Millisecond,
		RemoveDelay:           time.Duration(s.RemoveDelay) * time.Millisecond,
		Failover:              "load_balanced",
		MaxAttempts:           ptrToAuto(s.MaxAttempts),
		FloatingIPs:           s.FloatingIPs,
		ACME:                  acmeInFile(s.ACME),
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
	if s.WaitWorker != nil {
		h.WaitWorker = config.Auto[time.Duration]{Given: true, Value: time.Duration(*s.WaitWorker) * time.Second}
	}
	for _, r := range s.Rules {
		h.Rules = append(h.Rules, ruleInFile(r))
	}
	for _, a := range s.Applications {
		h.Applications = append(h.Applications, applicationInFile(a))
	}
	return h
}

func ptrToAuto[T any](p *T) config.Auto[T] {
	if p == nil {
		return config.Auto[T]{}
	}
	return config.Auto[T]{Given: true, Value: *p}
}

func autoToPtr[T any](a config.Auto[T]) *T {
	if !a.Given {
		return nil
	}
	return &a.Value
}

func tlsVersion(v string) uint16 {
	if v == "1.3" {
		return tls.VersionTLS13
	}
	return tls.VersionTLS12
}

// PathOptions converts traffic.path to the router's options.
func PathOptions(c *config.Config) route.PathOptions {
	p := c.Traffic.Path
	return route.PathOptions{
		EncodedSlash: map[string]route.EncodedSlash{"reject": route.SlashReject, "keep": route.SlashKeep, "decode": route.SlashDecode}[p.EncodedSlash],
		ResolveDots:  p.DotSegments == "decode",
		MergeSlashes: p.MergeSlashes,
	}
}

// settingsDifferences compares settings in their configuration file form. It masks secrets, because
// the status and dry runs are available to roles that may not read them.
func settingsDifferences(a, b *fsm.Settings) []config.Difference {
	all := config.Differences(sharedOf(a), sharedOf(b))
	x, y := a.Redacted(), b.Redacted()
	if x == a && y == b {
		return all
	}
	shown := config.Differences(sharedOf(x), sharedOf(y))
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
