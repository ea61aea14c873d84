package server

import (
	"log/slog"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/proxy"
)

// RequestSettings returns the settings of a configuration that proxy.Config.Inspect checks, for commands that
// explain a request without a running replica.
func RequestSettings(c *config.Config) *proxy.Config {
	return &proxy.Config{
		Tuning:            proxyTuning(c.Traffic, slog.New(slog.DiscardHandler)),
		Path:              PathOptions(c),
		DisallowedMethods: c.Traffic.DisallowedMethods,
		Underscores:       c.Traffic.Underscores,
		Upstream:          proxy.Upstream{Upgrade: proxy.Upgrade{Protocols: c.Upstream.Upgrade.Protocols, Connectors: c.Upstream.Upgrade.Connectors}},
	}
}
