package localconfig

import (
	"cmp"
	"crypto/tls"
	"fmt"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/health"
)

// ProxyUpstream converts the upstream section and reads the files that it names. Startup and reload
// both use it.
func ProxyUpstream(c *config.Config) (proxy.Upstream, error) {
	u := c.Upstream
	out := proxy.Upstream{
		ConnectTimeout:         u.ConnectTimeout,
		ResponseTimeout:        u.ResponseTimeout.Or(0),
		DefaultTimeout:         u.DefaultTimeout,
		MaxRequestTime:         u.MaxRequestTime,
		MaxConnections:         u.Pool.MaxConnections,
		QueueTimeout:           cmp.Or(u.Pool.QueueTimeout.Or(u.ConnectTimeout), -1),
		MaxStreams:             u.HTTP2.MaxStreams,
		MaxIdle:                sharedsettings.AutoToPtr(u.Pool.MaxIdle),
		IdleTimeout:            u.Pool.IdleTimeout.Or(0),
		Retry:                  proxy.Retry{Max: sharedsettings.AutoToPtr(u.Retry.Max), Budget: float64(u.Retry.Budget), WithQuery: u.Retry.WithQuery},
		PreserveHost:           u.HTTP.PreserveHost,
		MaxResponseHeaderBytes: int64(u.HTTP.MaxResponseHeaderBytes),
		AJP:                    proxy.AJP{MaxPacketBytes: int(u.AJP.MaxPacketBytes), CPingAfterIdle: u.AJP.CPingAfterIdle},
		Upgrade:                proxy.Upgrade{Protocols: u.Upgrade.Protocols, IdleTimeout: u.Upgrade.IdleTimeout, HalfClosedTimeout: u.Upgrade.HalfClosedTimeout, Connectors: u.Upgrade.Connectors},
		Health: proxy.Health{Probe: u.Health.Probe, Path: u.Health.Path, Host: u.Health.Host.Or(""), Interval: u.Health.Interval,
			Timeout: u.Health.Timeout.Or(0), Fails: u.Health.Fails, Headers: health.HeaderLines(sharedsettings.HeadersInLog(u.HealthHeaders))},
		XForwarded: u.Forwarded.XForwarded,
		Forwarded:  u.Forwarded.Forwarded,
	}
	if m := out.MaxIdle; m != nil && *m == 0 {
		// In the configuration, 0 means no limit. In the proxy, as in a worker's smax, 0 means no
		// idle connections.
		*m = -1
	}
	var err error
	out.TLS, err = upstreamTLS(u.TLS)
	if err != nil {
		return out, fmt.Errorf("upstream.tls: %w", err)
	}
	out.AJP.Secret, err = ajpSecret(c)
	return out, err
}

func upstreamTLS(c config.UpstreamTLS) (proxy.UpstreamTLS, error) {
	out := proxy.UpstreamTLS{Verify: c.Verify, ServerName: c.ServerName.Or(""), MinVersion: TLSVersion(c.MinVersion)}
	var err error
	if c.CAFile != "" {
		out.RootCAs, err = certfile.Pool(c.CAFile)
		if err != nil {
			return out, err
		}
	}
	if c.CertFile != "" {
		cert, err := c.Pair().Files().Load()
		if err != nil {
			return out, err
		}
		out.Certificates = []tls.Certificate{cert}
	}
	return out, nil
}
