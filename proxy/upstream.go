package proxy

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
)

// nameTime is how often host names are looked up.
const nameTime = 30 * time.Second

// upstream holds the connections to one address of one node.
type upstream struct {
	node      *route.Node
	config    fsm.NodeConfig
	seen      atomic.Pointer[fsm.Node] // the last record that was found to say the same as config
	address   string
	pool      *pool.Pool
	timeout   time.Duration // between two reads of an answer
	lost      time.Duration // its host is lost when it has acknowledged nothing for so long
	headBytes int           // longest head of an answer
	ajp       bool
	sni       bool      // the TLS server name follows each request's Host header
	upgrades  *upstream // for a node of type ajp: where requests for an upgrade go; nil: nowhere else
	beside    bool      // this upstream is one of those

	long atomic.Int64 // when the log last said that an answer is too long
}

func (p *Proxy) newUpstream(c fsm.NodeConfig, t *target) *upstream {
	conf := &p.c.Upstream
	u := &upstream{
		node:      t.node,
		config:    c,
		address:   health.Address(c.Host, c.Port),
		timeout:   conf.responseTimeout(&c),
		lost:      lostAfter,
		headBytes: int(conf.MaxResponseHeaderBytes),
	}
	if c.Ping > 0 {
		u.lost = milliseconds(c.Ping)
	}
	idle := c.Smax
	if idle < 0 {
		idle = defaultMaxIdle
	}
	if conf.MaxIdle != nil {
		idle = *conf.MaxIdle
		if idle == 0 {
			idle = -1
		}
	}
	pc := pool.Config{
		Address:        u.address,
		MaxConnections: conf.MaxConnections,
		MaxIdle:        idle,
		IdleTimeout:    milliseconds(c.TTL),
		ConnectTimeout: conf.connectTimeout(&c),
		DNSTTL:         nameTime,
		Lookup:         p.lookup,
		WriteTimeout:   u.timeout,
		Sent:           &t.sent,
		Received:       &t.received,
	}
	if conf.IdleTimeout > 0 {
		pc.IdleTimeout, pc.DefaultIdle = conf.IdleTimeout, conf.IdleTimeout
	}
	if c.Type == "https" {
		pc.TLS = p.workerTLS(c.Host, t.node.DeclaresHost)
		u.sni = conf.TLS.ServerName == ""
	}
	if c.Type == "ajp" {
		u.ajp = true
		pc.DefaultIdle = ajpIdle
		if beside, ok := p.connectors[t.node.Route]; ok {
			c.Type, c.Host, c.Port = beside.Type, beside.Host, beside.Port
			u.upgrades = p.newUpstream(c, t)
			u.upgrades.beside = true
		}
	}
	u.pool = pool.New(pc)
	return u
}

// defaultMaxIdle is how many unused connections stay open to a worker that registers no smax. It is small
// because blocking connectors (Tomcat 6 and 7) dedicate a thread to every open connection of every replica.
const defaultMaxIdle = 8

// lostAfter is for a worker that names no ping.
const lostAfter = 10 * time.Second

// ajpIdle is the longest time that a connection to a worker of AJP is idle. Such a worker never
// says when it closes one; WildFly does after 60 s.
const ajpIdle = 50 * time.Second

func (u *upstream) close() {
	u.pool.Close()
	if u.upgrades != nil {
		u.upgrades.close()
	}
}

func (u *upstream) sweep(now time.Time) {
	u.pool.Sweep(now)
	if u.upgrades != nil {
		u.upgrades.sweep(now)
	}
}

// wait returns when all dials and look-ups have ended that close has cancelled.
func (u *upstream) wait() {
	u.pool.Wait()
	if u.upgrades != nil {
		u.upgrades.wait()
	}
}

// upstreamFor returns the connections that a request is sent on. AJP has no upgrades.
func (p *Proxy) upstreamFor(x *exchange, t *target) *upstream {
	u := p.upstream(t)
	if u.upgrades != nil && x.upgrade != "" {
		return u.upgrades
	}
	if u.ajp && x.upgrade != "" {
		x.restricted(restrictConnector, t.node.Route)
	}
	return u
}

// parseConnectors reads upstream.upgrade.connectors: http://host:port for each worker.
func parseConnectors(list map[string]string) (map[string]fsm.NodeConfig, error) {
	all := make(map[string]fsm.NodeConfig, len(list))
	for worker, at := range list {
		u, err := url.Parse(at)
		if err != nil {
			return nil, fmt.Errorf("upgrade connector of %s: %w", worker, err)
		}
		port, err := strconv.Atoi(u.Port())
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Path != "" && u.Path != "/" {
			return nil, fmt.Errorf("upgrade connector of %s: %q: must be http://host:port or https://host:port", worker, at)
		}
		all[worker] = fsm.NodeConfig{Type: u.Scheme, Host: u.Hostname(), Port: port}
	}
	return all, nil
}

// connectTimeout is how long a connection to a worker may take.
func (u *Upstream) connectTimeout(c *fsm.NodeConfig) time.Duration {
	return shorter(u.ConnectTimeout, milliseconds(c.Ping))
}

// responseTimeout is how long a worker may be silent: as configured, else Timeout of its CONFIG, else the
// default. That of a fixed worker is configured, too, and for it alone.
func (u *Upstream) responseTimeout(c *fsm.NodeConfig) time.Duration {
	switch {
	case c.Fixed && c.Timeout > 0:
		return milliseconds(c.Timeout)
	case u.ResponseTimeout > 0:
		return u.ResponseTimeout
	case c.Timeout > 0:
		return milliseconds(c.Timeout)
	}
	return cmp.Or(u.DefaultTimeout, time.Minute)
}

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// shorter is the smaller one of two durations. 0 means none.
func shorter(a, b time.Duration) time.Duration {
	if a <= 0 || b > 0 && b < a {
		return b
	}
	return a
}
