package server

import (
	"slices"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/base/allowdir"
	"github.com/quorate/quorate/proxy"
)

// configureFiles sets the files to which rules can refer. The latest argument is the configuration as it
// was loaded; its files are protected even if they take effect only after a restart.
func configureFiles(policy *allowdir.Policy, running, latest *config.Config) {
	protected := slices.Concat(running.OwnFiles(), latest.OwnFiles())
	slices.Sort(protected)
	policy.Configure(allowdir.Config{Allowed: running.Traffic.AllowedDirectories, DataDir: running.Replica.DataDir, Protected: slices.Compact(protected)})
}

func proxyCompression(c config.Compression) proxy.Compression {
	return proxy.Compression{MinBytes: int64(c.MinBytes), MediaTypes: c.Patterns(), GzipLevel: c.GzipLevel, MaxConcurrent: c.MaxConcurrent}
}
