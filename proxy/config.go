package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
)

// Config is what a Proxy needs: the sections `traffic` and `upstream` of the configuration
// (docs/configuration.md), with files and names resolved. A duration of 0 means never, a count or
// size of 0 means no limit, unless a default is named.
type Config struct {
	Name      string        // of this replica: X-Forwarded-Server
	Cluster   func() string // id of the cluster, "" while there is none; nil: requests that go in a circle are not found
	Listeners []Listener

	ReadyPath string          // answered by the replica: 200, or 503 with the reasons; "": none
	NotReady  func() []string // why this replica should get no traffic; nil or no reasons: it should
	Learning  func() bool     // there may be workers of which this replica has not heard yet; nil: there are none

	// ReadyPolled is called with the address of the peer for every request for ReadyPath. It can be nil.
	ReadyPolled func(source netip.Addr)

	// LastReplica reports whether no other replica can take this one's traffic. Drain then keeps accepting
	// connections while it waits for in-flight requests. nil means false.
	LastReplica func() bool

	Tuning                 // the settings at the start
	MaxStreams        int  // for each HTTP/2 connection
	Underscores       bool // headers with "_" in their name are sent to workers
	Path              route.PathOptions
	DisallowedMethods []string // answered with 405, as CONNECT always is

	Upstream Upstream

	Alive func() // called once a second while no part of the data path hangs; nil: not called

	AccessLog        *accesslog.Log // nil: none
	PerWorkerMetrics bool
	Log              *slog.Logger     // default: discard
	Now              func() time.Time // default: time.Now
}

// Tuning holds the settings that can change while a Proxy runs.
type Tuning struct {
	TrustedProxies []netip.Prefix // networks whose forwarding and PROXY headers are believed
	Timeouts       Timeouts
	BodyMinRate    int64 // bytes per second that a client must send, after the first 5 s
	MaxSlowUploads int   // how many bodies of unknown length can be below BodyMinRate at the same time
	Limits         Limits
}

// trusts says whether quorate believes the forwarding headers of an address.
func (t *Tuning) trusts(a netip.Addr) bool { return forwarded.Trusts(t.TrustedProxies, a) }

// Listener is one traffic address, already open.
type Listener struct {
	Listener net.Listener
	TLS      *tls.Config // nil: plain
	// ClientCAs returns who signs certificates of clients, if TLS.ClientAuth is RequestClientCert. Then one that is not
	// valid is as none. nil: TLS checks them itself.
	ClientCAs func() *x509.CertPool
	Protocols []string // ALPN names; empty: http/1.1, and with TLS also h2. Without TLS, h2 is for clients that know it

	ProxyProtocol   bool // each connection begins with a PROXY header, from TrustedProxies only
	RedirectToHTTPS bool // each request is answered with 308 to https
	RulesPort       int  // what rules call it; 0: the port of its address

	// Kept: systemd keeps the socket open when this process ends. Connections that are not accepted
	// wait for the next process.
	Kept bool
}

// Timeouts of a client connection.
type Timeouts struct {
	Header time.Duration // for the head of a request, from its first byte or from accept
	Body   time.Duration // between two reads of a body
	Write  time.Duration // for each MB, or less, that is written at once
	Idle   time.Duration // between two requests
}

// Limits for clients.
type Limits struct {
	Connections           int   // of all listeners together; over it 503, and the connection closes
	HeaderBytes           int   // over it 431
	Headers               int   // number of lines as sent to the worker, Host included; over it 431
	RequestLineBytes      int   // over it 414
	BodyBytes             int64 // over it 413
	RequestsPerConnection int   // the last answer says Connection: close
}

// Upstream holds the settings for connections to workers.
type Upstream struct {
	ConnectTimeout  time.Duration // or the worker's ping, if that is shorter; default 3 s
	ResponseTimeout time.Duration // between two reads of an answer; 0: the worker's Timeout, else DefaultTimeout
	DefaultTimeout  time.Duration // default 60 s
	MaxRequestTime  time.Duration // for a whole request, except tunnels

	MaxConnections int           // for each worker, excluding tunnels and event streams; over it a request waits up to ConnectTimeout, then gets 503
	MaxIdle        *int          // for each worker; nil: its smax, else 8
	IdleTimeout    time.Duration // 0: the worker's ttl, at most 15 s

	Retry                  Retry
	PreserveHost           bool  // the worker sees the client's Host
	MaxResponseHeaderBytes int64 // default 64 KiB
	TLS                    UpstreamTLS
	AJP                    AJP
	Upgrade                Upgrade
	Health                 Health
	XForwarded             bool // X-Forwarded-For, -Host, -Proto, -Port, -Server
	Forwarded              bool // RFC 7239
}

// Retry: when a request may be sent to another worker.
type Retry struct {
	Max       *int    // how often after the first try; nil: the balancer's Maxattempts
	Budget    float64 // share of a balancer's requests that may be sent again; at least 3 a second may
	WithQuery bool    // also requests with a query
}

// UpstreamTLS is for https workers.
type UpstreamTLS struct {
	Verify       string         // full, ca (any name) or none; "": full
	RootCAs      *x509.CertPool // nil: the system's
	Certificates []tls.Certificate
	ServerName   string // for SNI and verification; "": see serverName and workerTLS
	MinVersion   uint16 // default TLS 1.2
}

// Upgrade holds the settings for WebSocket and other tunnels.
type Upgrade struct {
	Protocols   []string      // values of Upgrade that are let through; "*": all but h2c, HTTP and TLS
	IdleTimeout time.Duration // after so long without a byte in either direction a tunnel is closed; 0: never
	// Connectors say where requests for an upgrade go if the worker speaks AJP: http://host:port or
	// https://host:port, by JVMRoute.
	Connectors map[string]string
}

// Health holds the settings for probes of workers.
type Health = health.Settings
