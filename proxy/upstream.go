package proxy

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/internal/h2pool"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
)

// dnsTTL is how long a worker's resolved host name is cached.
const dnsTTL = 30 * time.Second

// An upstream holds the connection pool and timeouts for one address of one worker.
type upstream struct {
	node               *route.Node
	config             fsm.NodeConfig
	seen               atomic.Pointer[fsm.Node] // the latest worker record whose configuration equals the config field
	address            string
	pool               *pool.Pool
	timeout            time.Duration // the longest wait for response data
	hostTimeout        time.Duration // the host is unreachable if data stays unacknowledged this long
	maxHeaderBytes     int           // the limit on response headers
	maxIdle            int           // the limit on idle connections; negative if there is no limit
	protocol           *protocol
	sni                bool      // the TLS server name follows each request's Host header
	upgrades           *upstream // the worker's HTTP connector for upgrades, if its protocol has none
	isUpgradeConnector bool      // this upstream is such a connector

	http2        atomic.Pointer[upstream] // the same address with HTTP/2; see http2Upstream
	streams      *h2pool.Pool             // set in such an upstream, whose pool only dials
	servesGRPC   atomic.Bool              // such an upstream has returned a gRPC response
	isWebServer  atomic.Bool              // see noteGRPCResponse
	noHTTP2Until atomic.Int64             // see http2RecheckInterval; nanoseconds since Proxy.started

	verify   string                                     // how the worker's certificate is verified; one of verifyModes
	verified [len(verifyModes)]atomic.Pointer[upstream] // the counterparts with other verification; see verifiedUpstream
	primary  *upstream                                  // set in such a counterpart: the upstream that holds it

	excessBodyLogged atomic.Int64 // when logExcessBody last logged, in Unix seconds
}

func (s *workerSet) newUpstream(c fsm.NodeConfig, t *target, speaks *protocol, verify string) *upstream {
	conf := s.settings()
	u := &upstream{
		node:           t.node,
		config:         c,
		protocol:       speaks,
		verify:         verify,
		address:        health.Address(c.Host, c.Port),
		timeout:        conf.responseTimeout(&c),
		hostTimeout:    defaultHostTimeout,
		maxHeaderBytes: int(conf.MaxResponseHeaderBytes),
	}
	if c.Ping > 0 {
		u.hostTimeout = milliseconds(c.Ping)
	}
	idle := c.Smax
	if idle < 0 {
		idle = defaultMaxIdle
	}
	if conf.MaxIdle != nil {
		idle = *conf.MaxIdle
		idle = cmp.Or(idle, -1)
	}
	u.maxIdle = idle
	pc := pool.Config{
		Address:        u.address,
		MaxConnections: conf.MaxConnections,
		MaxIdle:        idle,
		IdleTimeout:    milliseconds(c.TTL),
		ConnectTimeout: conf.connectTimeout(&c),
		Spread:         c.Fixed,
		DNSTTL:         dnsTTL,
		WriteTimeout:   u.timeout,
		Sent:           &t.sent,
		Received:       &t.received,
	}
	if conf.IdleTimeout > 0 {
		pc.IdleTimeout, pc.DefaultIdle = conf.IdleTimeout, conf.IdleTimeout
	}
	if c.Type == "https" {
		secure := conf.TLS
		secure.Verify = verify
		pc.TLS = secure.forWorker(c.Host, t.node.DeclaresHost)
		u.sni = conf.TLS.ServerName == ""
	}
	pc.DefaultIdle = cmp.Or(u.protocol.idleTimeout, pc.DefaultIdle)
	if speaks == &http2Protocol {
		if pc.MaxConnections, pc.MaxIdle = 0, defaultMaxIdle; pc.TLS != nil {
			pc.TLS.NextProtos = []string{"h2", "http/1.1"}
		}
	} else if beside, ok := conf.connectors[t.node.Route]; ok && !u.protocol.canUpgrade {
		c.Type = beside.Type
		c.Host = beside.Host
		c.Port = beside.Port
		u.upgrades = s.newUpstream(c, t, &http1Protocol, verify)
		u.upgrades.isUpgradeConnector = true
	}
	u.pool = pool.New(pc)
	return u
}

// defaultMaxIdle is how many unused connections stay open to a worker that registers no smax. It is small
// because blocking connectors (Tomcat 6 and 7) dedicate a thread to every open connection of every replica.
const defaultMaxIdle = 8

// defaultHostTimeout is the value of upstream.hostTimeout for a worker that registers no ping
// timeout.
const defaultHostTimeout = 10 * time.Second

func (u *upstream) close() {
	u.each(func(u *upstream) {
		if u.pool.Close(); u.streams != nil {
			u.streams.Close()
		}
	})
}

// each calls do for u, which can be nil, and for its counterparts with other protocols or verification.
func (u *upstream) each(do func(*upstream)) {
	if u != nil {
		do(u)
		u.upgrades.each(do)
		u.http2.Load().each(do)
		for i := range u.verified {
			u.verified[i].Load().each(do)
		}
	}
}

// parseConnectors parses upstream.upgrade.connectors, which maps workers to URLs of the form
// http://host:port.
func parseConnectors(list map[string]string) (map[string]fsm.NodeConfig, error) {
	all := make(map[string]fsm.NodeConfig, len(list))
	for worker, at := range list {
		u, err := url.Parse(at)
		if err != nil {
			return nil, fmt.Errorf("upgrade connector of %s: %w", worker, err)
		}
		port, err := strconv.Atoi(u.Port())
		isHTTP := u.Scheme == "http" || u.Scheme == "https"
		hasPath := u.Path != "" && u.Path != "/"
		hasAddress := u.Hostname() != "" && err == nil
		if !isHTTP || !hasAddress || hasPath {
			return nil, fmt.Errorf("upgrade connector of %s: %q: must be http://host:port or https://host:port", worker, at)
		}
		all[worker] = fsm.NodeConfig{Type: u.Scheme, Host: u.Hostname(), Port: port}
	}
	return all, nil
}

// connectTimeout returns the timeout for connecting to a worker.
func (u *Upstream) connectTimeout(c *fsm.NodeConfig) time.Duration {
	return shorterTimeout(u.ConnectTimeout, milliseconds(c.Ping))
}

// responseTimeout returns the longest wait for data from a worker.
func (u *Upstream) responseTimeout(c *fsm.NodeConfig) time.Duration {
	timeout, _ := u.responseTimeoutSetting(c)
	return timeout
}

// responseTimeoutSetting returns a worker's response timeout and the setting that it comes from. In order
// of precedence, that is a static worker's own timeout, the configured ResponseTimeout, the Timeout of the
// worker's CONFIG message, or the default.
func (u *Upstream) responseTimeoutSetting(c *fsm.NodeConfig) (timeout time.Duration, setting string) {
	switch {
	case c.Fixed && c.Timeout > 0:
		return milliseconds(c.Timeout), "the static worker's response_timeout"
	case u.ResponseTimeout > 0:
		return u.ResponseTimeout, "upstream.response_timeout"
	case c.Timeout > 0:
		return milliseconds(c.Timeout), "the Timeout in the worker's CONFIG message"
	}
	return cmp.Or(u.DefaultTimeout, time.Minute), "upstream.response_timeout_default"
}

// ExceededTimeout returns the timeout that ended a request and its setting, given the error in the
// request's record, its rules and its worker. The setting is "" if the error is not such a timeout.
func (u *Upstream) ExceededTimeout(cause string, m *route.Matched, worker *fsm.NodeConfig) (timeout time.Duration, setting string) {
	switch {
	case strings.Contains(cause, errRequestTimeout.Error()):
		return u.MaxRequestTime, "upstream.max_request_time"
	case !strings.Contains(cause, errResponseTimeout.Error()):
		return 0, ""
	case m.ResponseTimeoutRule() != "":
		return m.ResponseTimeout(0), m.ResponseTimeoutRule() + ".response_timeout"
	}
	return u.responseTimeoutSetting(worker)
}

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// shorterTimeout returns the shorter of two timeouts, where 0 means no timeout.
func shorterTimeout(a, b time.Duration) time.Duration {
	if a <= 0 || (b > 0 && b < a) {
		return b
	}
	return a
}
