package localconfig

import (
	"cmp"
	"log/slog"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// RequestSettings returns a proxy.Config with the settings that its Inspect method needs. It lets
// commands explain how a request is handled without a running replica.
func RequestSettings(c *config.Config) *proxy.Config {
	var listeners []proxy.Listener
	for _, l := range c.Traffic.Listeners {
		_, service, _ := net.SplitHostPort(l.Address)
		port, _ := strconv.Atoi(service)
		listeners = append(listeners, proxy.Listener{RedirectToHTTPS: l.RedirectToHTTPS, RulesPort: l.RulesPort.Or(port), TCP: ProxyTCP(l)})
	}
	return &proxy.Config{
		Listeners:         listeners,
		ReadyPath:         c.Traffic.ReadyPath,
		Tuning:            ProxyTuning(c.Traffic, slog.New(slog.DiscardHandler)),
		Path:              PathOptions(c),
		DisallowedMethods: c.Traffic.DisallowedMethods,
		Underscores:       c.Traffic.Underscores,
		Upstream:          proxy.Upstream{Upgrade: proxy.Upgrade{Protocols: c.Upstream.Upgrade.Protocols, Connectors: c.Upstream.Upgrade.Connectors}},
	}
}

// ProxyTCP returns the settings of a TCP listener, or nil for an HTTP listener.
func ProxyTCP(l config.TrafficListener) *proxy.TCP {
	if !l.IsTCP() {
		return nil
	}
	return &proxy.TCP{
		Balancer:          l.Balancer,
		AllowedCIDRs:      l.AllowedCIDRs.Or(nil),
		SendProxyProtocol: map[string]int{"v1": 1, "v2": 2}[l.SendProxyProtocol],
		IdleTimeout:       l.IdleTimeout,
	}
}

// tcpConnections returns the effective limits of each TCP listener and of all of them.
func tcpConnections(t config.Traffic, log *slog.Logger) (each, all int) {
	listeners := 0
	for _, l := range t.Listeners {
		if l.IsTCP() {
			listeners++
		}
	}
	return hostenv.TCPConnections(t.Limits.TCPConnections, listeners, log)
}

// ProxyTuning returns the proxy settings that a reload can change.
func ProxyTuning(t config.Traffic, log *slog.Logger) proxy.Tuning {
	eachTCP, allTCP := tcpConnections(t, log)
	return proxy.Tuning{
		TrustedProxies:         t.TrustedProxies,
		TrustClientCertHeaders: t.TrustClientCertHeaders,
		Timeouts:               proxy.Timeouts{Header: t.Timeouts.Header, Body: t.Timeouts.Body, Write: t.Timeouts.Write, Idle: t.Timeouts.Idle, HalfClosed: t.Timeouts.HalfClosed},
		BodyMinRate:            int64(t.BodyMinRate),
		MaxSlowUploads:         t.MaxSlowUploads,
		Limits: proxy.Limits{
			Connections:           hostenv.Connections(t.Limits.Connections, log),
			TCPConnections:        eachTCP,
			AllTCPConnections:     allTCP,
			ConnectionsPerClient:  t.Limits.ConnectionsPerClient,
			HeaderBytes:           sharedsettings.ClampInt32(t.Limits.HeaderBytes),
			Headers:               t.Limits.Headers,
			RequestLineBytes:      sharedsettings.ClampInt32(t.Limits.RequestLineBytes),
			BodyBytes:             int64(t.Limits.BodyBytes),
			RequestsPerConnection: t.Limits.RequestsPerConnection,
		},
	}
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

// CacheMemory returns traffic.cache.memory under a memory limit, which is 0 if there is none.
func CacheMemory(c config.Cache, memoryLimit int64) int64 {
	const shareOfMemory = 10
	if c.Memory.Given {
		return int64(c.Memory.Value)
	}
	return min(proxy.DefaultCacheMemory, cmp.Or(memoryLimit/shareOfMemory, proxy.DefaultCacheMemory))
}

// ProxyCompression converts traffic.compression.
func ProxyCompression(c config.Compression) proxy.Compression {
	return proxy.Compression{MinBytes: int64(c.MinBytes), MediaTypes: c.Patterns(), GzipLevel: c.GzipLevel, MaxConcurrent: c.MaxConcurrent}
}

// ConfigureFiles sets the files to which rules can refer. The latest argument is the configuration as it
// was loaded; its files are protected even if they take effect only after a restart.
func ConfigureFiles(policy *allowdir.Policy, running, latest *config.Config) {
	protected := slices.Concat(running.OwnFiles(), latest.OwnFiles())
	slices.Sort(protected)
	policy.Configure(allowdir.Config{Allowed: running.Traffic.AllowedDirectories, DataDir: running.Replica.DataDir, Protected: slices.Compact(protected)})
}
