package server

import (
	"log/slog"
	"net"
	"strconv"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/proxy"
)

// RequestSettings returns a proxy.Config with the settings that its Inspect method needs. It lets
// commands explain how a request is handled without a running replica.
func RequestSettings(c *config.Config) *proxy.Config {
	var listeners []proxy.Listener
	for _, l := range c.Traffic.Listeners {
		_, service, _ := net.SplitHostPort(l.Address)
		port, _ := strconv.Atoi(service)
		listeners = append(listeners, proxy.Listener{RedirectToHTTPS: l.RedirectToHTTPS, RulesPort: l.RulesPort.Or(port)})
	}
	return &proxy.Config{
		Listeners:         listeners,
		ReadyPath:         c.Traffic.ReadyPath,
		Tuning:            proxyTuning(c.Traffic, slog.New(slog.DiscardHandler)),
		Path:              PathOptions(c),
		DisallowedMethods: c.Traffic.DisallowedMethods,
		Underscores:       c.Traffic.Underscores,
		Upstream:          proxy.Upstream{Upgrade: proxy.Upgrade{Protocols: c.Upstream.Upgrade.Protocols, Connectors: c.Upstream.Upgrade.Connectors}},
	}
}
