// Package config reads the configuration from a YAML file, the environment and --set, and knows
// where each value came from.
//
// The structs below are the only list of keys. Their tags are used everywhere:
//
//	key      name in the file; the path makes the names for the environment and --set
//	default  value when nothing is given, written as for --set
//	oneof    allowed values; min, max: limits, inclusive
//	rule     check of a text, see checkText: address, host, path, token and so on
//	names    check of the names in a map
//	file     the value names a file: secret, plain (a certificate), ca, or page
//	into     what is in the file becomes the value of this key, when the configuration is read
//	also     names that other programs give the key, to suggest it
//	short    an item of a list may be written as only this value
//	brief    items of the list are printed with only those keys that were written
//	reload   SIGHUP takes over a new value; all others need a restart
//	doc      meaning, for the starter file and docs/configuration.md
//
// A Config that Load returns has passed all checks of this package, so nobody needs to check it
// again.
package config

import (
	"net/netip"
	"time"
)

// Config is the whole configuration of one replica. A duration of 0 is off. A size, rate or number
// of 0 is no limit, unless the tag doc says something else.
type Config struct {
	Replica   Replica   `key:"replica" doc:"This process"`
	Cluster   Cluster   `key:"cluster" doc:"How replicas reach each other. The ports are open only with secret_file or tls"`
	MCMP      MCMP      `key:"mcmp" doc:"Where workers register. Their proxyList has these addresses"`
	Traffic   Traffic   `key:"traffic" doc:"Where users come in"`
	Upstream  Upstream  `key:"upstream" doc:"How workers are reached. auto: what the worker says in CONFIG"`
	Shared    Shared    `key:"shared" doc:"The same on all replicas. The file counts when the cluster is formed; later: quorate config apply"`
	Admin     Admin     `key:"admin" doc:"Status, metrics and commands for operators"`
	Archive   Archive   `key:"archive" doc:"The history, for quorate replay"`
	Log       Log       `key:"log" doc:"The log of this replica"`
	AccessLog AccessLog `key:"access_log" doc:"One line for each request"`
	Metrics   Metrics   `key:"metrics" doc:"Metrics for Prometheus"`

	// Warnings are one line each, FILE:LINE: key: value: what is wrong. The replica runs all the
	// same.
	Warnings []string

	file   string // "" = none was read
	places *places
}

// Replica is this process.
type Replica struct {
	Name         string              `key:"name" rule:"name" doc:"Unique in the cluster. Not set: the name of the host"`
	DataDir      string              `key:"data_dir" default:"/var/lib/quorate" rule:"given" doc:"Folder for the state of the cluster (the Raft log and its snapshots) and the history. Without a file: ./quorate-data"`
	DrainTimeout time.Duration       `key:"drain_timeout" default:"60s" doc:"At a stop: how long requests may take to end. 0: they are cut off at once"`
	ReadyDelay   Auto[time.Duration] `key:"ready_delay" doc:"During a graceful shutdown, how long readiness checks fail before the listeners close. auto: at least 5s with traffic.ready_path or if readiness is being polled, and until the next poll is due; otherwise 0s"`
}

// Cluster says how replicas reach each other. The ports are open only with SecretFile or TLS, see
// Config.Standalone.
type Cluster struct {
	Address           string     `key:"address" also:"port|listen|bind" default:"0.0.0.0:7300" rule:"address" doc:"Port for the other replicas: TCP with TLS 1.3"`
	GossipAddress     string     `key:"gossip_address" default:"0.0.0.0:7301" rule:"address" doc:"Port to find each other: TCP and UDP"`
	AdvertiseAddress  string     `key:"advertise_address" rule:"host" doc:"Host, without port, at which the others reach this replica"`
	Join              []string   `key:"join" also:"peers|seeds" rule:"remote" doc:"Gossip addresses of other replicas. DNS names are looked up at each try"`
	BootstrapExpect   int        `key:"bootstrap_expect" default:"1" doc:"How many replicas form the cluster: 1, 3, 5 or 7"`
	SecretFile        string     `key:"secret_file" file:"secret" reload:"yes" doc:"Secrets of the cluster, the same on all replicas, one a line. The first is used, all are accepted"`
	TLS               ClusterTLS `key:"tls" doc:"Certificates to use instead of those made from the secret"`
	RaftMultiplier    int        `key:"raft_multiplier" default:"1" min:"1" max:"10" doc:"Multiplies Raft's time-outs, for slow networks"`
	SnapshotThreshold int        `key:"snapshot_threshold" default:"8192" min:"1" doc:"Entries of the Raft log between two snapshots"`
	TrailingLogs      int        `key:"trailing_logs" default:"100000" doc:"Entries of the Raft log that are kept behind a snapshot, for replicas that were away. 0: the default"`
}

// ClusterTLS is on if its three files are given.
type ClusterTLS struct {
	CertFile string `key:"cert_file" file:"plain" reload:"yes" doc:"Certificate of this replica"`
	KeyFile  string `key:"key_file" file:"secret" reload:"yes" doc:"Its private key"`
	CAFile   string `key:"ca_file" file:"ca" reload:"yes" doc:"Authorities that must have signed the certificates of all replicas"`
}

// MCMP says where workers register.
type MCMP struct {
	Listeners       []MCMPListener       `key:"listeners" also:"port|address|listen|bind" default:"127.0.0.1:6666" doc:"Addresses to listen on, at which workers register"`
	AllowedCIDRs    Auto[[]netip.Prefix] `key:"allowed_cidrs" doc:"Networks that may send messages. auto: loopback for a loopback address, else all that have a token or a client certificate"`
	TokensFile      string               `key:"tokens_file" file:"secret" reload:"yes" doc:"Tokens, one a line. The path of a worker's proxyURL must begin with one"`
	MaxMessageBytes Size                 `key:"max_message_bytes" default:"1MiB" min:"1KiB" doc:"Longest body of a worker's message. For requests of users: traffic.limits.body_bytes"`
	IdleTimeout     time.Duration        `key:"idle_timeout" default:"5m" min:"60s" doc:"How long a worker's connection may idle between two messages. For users: traffic.timeouts.idle"`
	ReplyBudget     time.Duration        `key:"reply_budget" default:"5s" doc:"How long this replica may take to answer a worker's message. Less than 20s, as workers give up then. For the answers of workers: upstream.response_timeout"`
	Rate            MCMPRate             `key:"rate" doc:"Messages of workers from one address. More than that have to wait"`
	Advertise       Advertise            `key:"advertise" doc:"Tells workers the address of the first MCMP listener, by UDP multicast"`
}

// MCMPListener is one MCMP address. TLS is on when it is not nil.
type MCMPListener struct {
	Address string `key:"address" also:"port|listen|bind" rule:"address" short:"yes" doc:"Address to listen on"`
	TLS     *TLS   `key:"tls" doc:"Encrypts the listener"`
}

// MCMPRate limits the messages of one source. More than that have to wait.
type MCMPRate struct {
	PerSource Rate `key:"per_source" default:"100/s" doc:"Messages per second"`
	Burst     int  `key:"burst" default:"400" min:"1" doc:"Messages that may come at once"`
}

// Advertise is about the UDP announcements to workers.
type Advertise struct {
	Enabled         bool          `key:"enabled" default:"false" doc:"Sends announcements"`
	Group           string        `key:"group" default:"224.0.1.105" rule:"group" doc:"Multicast address"`
	Port            int           `key:"port" default:"23364" min:"1" max:"65535" doc:"UDP port of the group, not the one where workers register"`
	Interval        time.Duration `key:"interval" default:"10s" min:"100ms" doc:"Time between two announcements"`
	TTL             int           `key:"ttl" default:"10" max:"255" doc:"How many hops an announcement may go"`
	Interfaces      []string      `key:"interfaces" rule:"given" doc:"Names of network interfaces. Not set: the one that has the address"`
	Address         string        `key:"address" doc:"HOST or HOST:PORT to announce: where workers reach the listener. Needed if the listener is a wildcard"`
	SecurityKeyFile string        `key:"security_key_file" file:"secret" reload:"yes" doc:"Key of the workers, to sign announcements"`
}

// Traffic says where users come in. A replica without listeners is a witness.
type Traffic struct {
	Listeners         []TrafficListener `key:"listeners" also:"port|address|listen|bind" default:"0.0.0.0:8080" doc:"Addresses to listen on for requests of users. Without one the replica is a witness"`
	ReadyPath         string            `key:"ready_path" rule:"ready_path" doc:"Path that tells a balancer in front whether to send users here, such as /.ready"`
	TrustedProxies    []netip.Prefix    `key:"trusted_proxies" reload:"yes" doc:"Networks in front whose X-Forwarded, Forwarded and PROXY headers are believed"`
	Timeouts          Timeouts          `key:"timeouts" doc:"Time-outs of a client's connection"`
	BodyMinRate       ByteRate          `key:"body_min_rate" default:"500B/s" reload:"yes" doc:"How fast the body of a request must come at least, after 5s"`
	MaxSlowUploads    int               `key:"max_slow_uploads" default:"32" reload:"yes" doc:"How many streaming request bodies (no Content-Length) can be slower than body_min_rate at the same time. 0: none"`
	Limits            TrafficLimits     `key:"limits" doc:"What clients may send"`
	HTTP2             HTTP2             `key:"http2" doc:"HTTP/2 with clients"`
	Path              PathRules         `key:"path" doc:"Paths that two servers may read in two ways"`
	DisallowedMethods []string          `key:"disallowed_methods" default:"TRACE" rule:"token" doc:"Methods that are answered with 405"`
	Underscores       bool              `key:"underscores_in_headers" default:"false" doc:"Passes headers with _ in the name. Some workers take Content_Length for Content-Length"`
}

// TrafficListener is one address for users. TLS is on if it is not nil. Protocols are ALPN names.
// auto is http/1.1, and with TLS also h2, see ALPN. Clients of h2 without TLS must begin with
// HTTP/2 at once (RFC 9113, section 3.3).
//
// With ProxyProtocol every connection begins with a PROXY header and must come from
// Traffic.TrustedProxies. With RedirectToHTTPS every request is answered with 308.
type TrafficListener struct {
	Address         string         `key:"address" also:"port|listen|bind" rule:"address" short:"yes" doc:"Address to listen on"`
	Protocols       Auto[[]string] `key:"protocols" oneof:"http/1.1|h2" doc:"Protocols to speak. auto: http/1.1, and with tls also h2"`
	ProxyProtocol   bool           `key:"proxy_protocol" default:"false" doc:"Each connection begins with a PROXY header. Needs traffic.trusted_proxies"`
	RedirectToHTTPS bool           `key:"redirect_to_https" default:"false" doc:"Redirects each request to https that did not come by https"`
	RulesPort       Auto[int]      `key:"rules_port" min:"1" max:"65535" doc:"What ports in shared.rules call it, also behind another address. auto: the port of its address"`
	TLS             *TrafficTLS    `key:"tls" doc:"Encrypts the listener"`
}

// ALPN returns the protocols of the listener, the preferred one first.
func (l TrafficListener) ALPN() []string {
	if l.TLS != nil {
		return l.Protocols.Or([]string{"h2", "http/1.1"})
	}
	return l.Protocols.Or([]string{"http/1.1"})
}

// TLS encrypts a listener. ClientNames are names (common name or DNS name), one of which a
// client's certificate must have. If there are none, every certificate is accepted that an
// authority in ClientCAFile has signed.
type TLS struct {
	CertFile     string   `key:"cert_file" file:"plain" reload:"yes" doc:"Certificate, with its chain"`
	KeyFile      string   `key:"key_file" file:"secret" reload:"yes" doc:"Its private key"`
	ClientAuth   string   `key:"client_auth" default:"none" oneof:"none|request|require" doc:"Certificates of clients. request: checked if there is one; require: needed"`
	ClientCAFile string   `key:"client_ca_file" file:"ca" reload:"yes" doc:"Authorities that must have signed them"`
	ClientNames  []string `key:"client_names" rule:"given" doc:"Names, one of which they must have. Not set: any name"`
	MinVersion   string   `key:"min_version" default:"1.2" oneof:"1.2|1.3" doc:"Oldest version of TLS"`
}

// TrafficTLS is TLS with further certificates. The host that a client asks for (SNI) decides which
// one it gets.
type TrafficTLS struct {
	TLS
	Certificates []Certificate `key:"certificates" reload:"yes" doc:"Further certificates. The host that a client asks for decides which one it gets"`
}

// Pairs returns all certificates of the listener, cert_file first. A client that asks for no host,
// or an unknown one, gets the first.
func (t TrafficTLS) Pairs() []Certificate {
	var pairs []Certificate
	if t.CertFile != "" {
		pairs = append(pairs, Certificate{CertFile: t.CertFile, KeyFile: t.KeyFile})
	}
	return append(pairs, t.Certificates...)
}

// Certificate names the files of a certificate, with its chain, and of its key.
type Certificate struct {
	CertFile string `key:"cert_file" file:"plain" reload:"yes" doc:"Certificate, with its chain"`
	KeyFile  string `key:"key_file" file:"secret" reload:"yes" doc:"Its private key"`
}

// Timeouts of a client connection.
type Timeouts struct {
	Header time.Duration `key:"header" default:"20s" reload:"yes" doc:"From the first byte of a request to the end of its header"`
	Body   time.Duration `key:"body" default:"60s" reload:"yes" doc:"Between two pieces of a request's body"`
	Write  time.Duration `key:"write" default:"60s" reload:"yes" doc:"For a client to take up to 1 MB of an answer"`
	Idle   time.Duration `key:"idle" default:"75s" reload:"yes" doc:"Between two requests on a connection. Longer than the 60s of most balancers in front"`
}

// TrafficLimits of what clients may send.
type TrafficLimits struct {
	Connections           int  `key:"connections" default:"20000" reload:"yes" doc:"Connections of clients, all listeners together"`
	HeaderBytes           Size `key:"header_bytes" default:"32KiB" reload:"yes" doc:"Header of a request"`
	Headers               int  `key:"headers" default:"100" reload:"yes" doc:"Header lines, as a worker gets them. Tomcat takes 100"`
	RequestLineBytes      Size `key:"request_line_bytes" default:"8KiB" reload:"yes" doc:"First line of a request"`
	BodyBytes             Size `key:"body_bytes" default:"0" reload:"yes" doc:"Body of a request"`
	RequestsPerConnection int  `key:"requests_per_connection" default:"0" reload:"yes" doc:"Requests on one connection"`
}

// HTTP2 has the settings of HTTP/2 with clients.
type HTTP2 struct {
	MaxConcurrentStreams int `key:"max_concurrent_streams" default:"100" max:"2147483647" doc:"Requests at the same time on one connection"`
}

// PathRules say what happens to paths that servers read in different ways.
type PathRules struct {
	EncodedSlash string `key:"encoded_slash" default:"reject" oneof:"reject|keep|decode" doc:"%2F in a path. keep: sent as it is; decode: sent as a slash"`
	DotSegments  string `key:"dot_segments" default:"reject" oneof:"reject|decode" doc:"/./ and /../ in a path. decode: the resolved path is sent"`
	MergeSlashes bool   `key:"merge_slashes" default:"false" doc:"Sends // as one slash"`
}

// Upstream says how workers are reached.
type Upstream struct {
	ConnectTimeout  time.Duration       `key:"connect_timeout" default:"3s" doc:"Time to connect to a worker, or the worker's ping if that is shorter. 0: the default"`
	ResponseTimeout Auto[time.Duration] `key:"response_timeout" doc:"How long a worker may take to answer a request, and to send each further piece of the answer. auto or 0: its Timeout, else response_timeout_default"`
	DefaultTimeout  time.Duration       `key:"response_timeout_default" default:"60s" min:"1s" doc:"The same for workers that register no Timeout"`
	MaxRequestTime  time.Duration       `key:"max_request_time" default:"0s" doc:"Time for a whole request, until the end of its answer. WebSockets may take longer"`
	Pool            Pool                `key:"pool" doc:"Connections to one worker"`
	Retry           Retry               `key:"retry" doc:"Sends a request to another worker if one fails"`
	HTTP            UpstreamHTTP        `key:"http" doc:"Workers of type http and https"`
	AJP             AJP                 `key:"ajp" doc:"Workers of type ajp"`
	TLS             UpstreamTLS         `key:"tls" doc:"Workers of type https"`
	Upgrade         Upgrade             `key:"upgrade" doc:"WebSockets and other upgrades"`
	Health          Health              `key:"health" doc:"Probes that find out whether a worker can be reached"`
	Forwarded       Forwarded           `key:"forwarded" doc:"Headers that tell workers about the client"`
}

// Pool of connections to one worker.
type Pool struct {
	MaxConnections int                 `key:"max_connections" default:"1024" doc:"Maximum number of connections, excluding upgraded connections and event streams. Further requests go to another worker if they have no session, or queue for up to connect_timeout"`
	MaxIdle        Auto[int]           `key:"max_idle" doc:"Idle connections that are kept; the surplus is closed within 2s. auto: the worker's smax, or 8 if it has none"`
	IdleTimeout    Auto[time.Duration] `key:"idle_timeout" doc:"How long an idle connection is kept. auto: by the worker's ttl and its Keep-Alive header"`
}

// Retry is about requests that are sent again because their worker failed.
type Retry struct {
	Max       Auto[int] `key:"max" doc:"Tries after the first, by this replica. auto: shared.max_attempts"`
	Budget    Share     `key:"budget" default:"0.2" doc:"Share of requests that may be retries. 3 a second always may"`
	WithQuery bool      `key:"with_query" default:"true" doc:"Also requests with a query"`
}

// UpstreamHTTP is for http and https workers.
type UpstreamHTTP struct {
	PreserveHost           bool `key:"preserve_host" default:"true" doc:"Workers get the client's Host header, not their own address"`
	MaxResponseHeaderBytes Size `key:"max_response_header_bytes" default:"64KiB" doc:"Longest header of an answer. 0: the default"`
}

// AJP is for ajp workers.
type AJP struct {
	MaxPacketBytes Size          `key:"max_packet_bytes" default:"8KiB" min:"8KiB" max:"64KiB" doc:"Largest packet: the same as packetSize of the workers"`
	SecretFile     string        `key:"secret_file" file:"secret" doc:"Secret of the workers' AJP connectors, in one line"`
	CPingAfterIdle time.Duration `key:"cping_after_idle" default:"1s" doc:"A connection that idled for longer is tested before it is used. 0: each one is"`
}

// UpstreamTLS is for https workers.
type UpstreamTLS struct {
	Verify     string       `key:"verify" default:"full" oneof:"full|ca|none" doc:"full: the certificate must be trusted and have the right name; ca: any name; none: any certificate"`
	CAFile     string       `key:"ca_file" file:"ca" doc:"Authorities to trust. Not set: those of the system"`
	CertFile   string       `key:"cert_file" file:"plain" doc:"Certificate of this replica, for workers that ask for one"`
	KeyFile    string       `key:"key_file" file:"secret" doc:"Its private key"`
	ServerName Auto[string] `key:"server_name" rule:"server_name" doc:"Name to send in the TLS handshake (SNI) and to verify. auto: the request's Host is sent, and the certificate must be valid for the worker's host, or for that name if it is an alias of the worker"`
	MinVersion string       `key:"min_version" default:"1.2" oneof:"1.2|1.3" doc:"Oldest version of TLS"`
}

// Upgrade is about WebSockets and other protocols that replace HTTP on a connection.
type Upgrade struct {
	Protocols   []string          `key:"protocols" default:"websocket" rule:"upgrade" doc:"Protocols that may be upgraded to. *: all"`
	IdleTimeout time.Duration     `key:"idle_timeout" default:"0s" doc:"How long both sides of an upgraded connection may be silent"`
	Connectors  map[string]string `key:"connectors" rule:"connector" doc:"Where upgrades of ajp workers go, such as app-1: http://10.0.1.21:8080"`
}

// Health is about the probes of workers.
type Health struct {
	Probe       string              `key:"probe" default:"auto" oneof:"auto|options|get|head|tcp|none" doc:"What is sent. auto: options, to ajp workers CPING"`
	Path        string              `key:"path" default:"*" rule:"probe_path" doc:"Path that get and head ask for"`
	Host        Auto[string]        `key:"host" rule:"server_name" doc:"Host header and TLS server name of health checks. auto: a host that the worker is registered for, or else its address"`
	Interval    time.Duration       `key:"interval" default:"5s" doc:"Time between two probes. 0: the default"`
	Timeout     Auto[time.Duration] `key:"timeout" doc:"Time for the answer to a probe. auto: the worker's ping"`
	Fails       int                 `key:"fails" default:"1" min:"1" doc:"Failed probes in a row after which a worker counts as unreachable"`
	RemoveAfter time.Duration       `key:"remove_after" default:"5m" doc:"A worker that no replica could reach for so long is removed. 0: never"`
}

// Forwarded says which headers name the client to workers.
type Forwarded struct {
	XForwarded bool `key:"x_forwarded" default:"true" doc:"X-Forwarded-For, -Host, -Proto, -Port and -Server"`
	Forwarded  bool `key:"forwarded" default:"false" doc:"Forwarded (RFC 7239)"`
}

// Shared keys are the same on all replicas, because the log has them. The values of a file count
// only when the cluster is formed. For Voters use Config.Voters.
type Shared struct {
	Voters                Auto[int]           `key:"voters" oneof:"1|3|5|7" doc:"Replicas that vote. auto: cluster.bootstrap_expect"`
	DefaultBalancer       string              `key:"default_balancer" default:"mycluster" rule:"balancer" doc:"Balancer of workers that name none"`
	Limits                SharedLimits        `key:"limits" doc:"What workers may register"`
	UseAlias              Auto[bool]          `key:"use_alias" doc:"Whether the host of a request must be an alias. auto: only if a worker has it as an alias"`
	NoContextStatus       int                 `key:"no_context_status" default:"404" min:"400" max:"599" doc:"Status of the answer when no worker has a context for the path"`
	UnavailableStatus     int                 `key:"unavailable_status" default:"503" min:"400" max:"599" doc:"Status of the answer when the context is stopped, disabled or held"`
	RecalculationInterval time.Duration       `key:"recalculation_interval" default:"5s" doc:"Without effect. The choice of a worker does not count by intervals any more"`
	RemoveDelay           time.Duration       `key:"remove_delay" default:"10s" doc:"How long a removed worker is kept, in case it comes back"`
	Failover              string              `key:"failover" default:"deterministic" oneof:"deterministic|load_balanced" doc:"New workers for the sessions of a lost one. deterministic: all replicas choose the same; load_balanced: the next in turn, as for new users"`
	Affinity              Affinity            `key:"affinity" doc:"Sessions. auto: what the worker says in CONFIG"`
	MaxAttempts           Auto[int]           `key:"max_attempts" doc:"Tries after the first when a worker fails, where upstream.retry.max is auto. auto: the balancer's Maxattempts"`
	WaitWorker            Auto[time.Duration] `key:"wait_worker" doc:"How long a request waits if no worker is usable. auto: the balancer's WaitWorker"`
	Rules                 []Rule              `key:"rules" brief:"yes" doc:"What happens to which requests. For each key of a rule the first rule counts that matches and has it. 10000 at most"`
	Workers               []Worker            `key:"workers" doc:"Backends that do not register by themselves"`
}

// SharedLimits of what workers may register.
type SharedLimits struct {
	Workers           int `key:"workers" default:"1000" doc:"How many workers may register"`
	AliasesPerWorker  int `key:"aliases_per_worker" default:"10000" doc:"Aliases of one worker"`
	ContextsPerWorker int `key:"contexts_per_worker" default:"10000" doc:"Contexts of one worker"`
}

// Affinity is about sessions. auto: what CONFIG says.
type Affinity struct {
	Mode          string       `key:"mode" default:"single" oneof:"none|single|ranked" doc:"single, ranked: sticky sessions. A route that is not the name of a worker is read as a ranked list of workers. none: no session affinity"`
	Delimiter     string       `key:"delimiter" default:"." rule:"delimiter" doc:"Separator between the workers of a ranked session id"`
	Cookie        Auto[string] `key:"cookie" rule:"session_name" doc:"Cookie with the session id"`
	PathParameter Auto[string] `key:"path_parameter" rule:"session_name" doc:"Path parameter with the session id"`
	Sticky        Auto[bool]   `key:"sticky" doc:"A session stays with its worker"`
	Force         Auto[bool]   `key:"force" doc:"A session that cannot stay gets 503 instead of another worker"`
	Remove        Auto[bool]   `key:"remove" doc:"A session that leaves its domain loses its id"`
	SameSite      Auto[string] `key:"same_site" also:"samesite" oneof:"strict|lax|none" doc:"SameSite attribute of the affinity cookie (session_cookie of static workers). auto: no attribute"`
	Secure        Auto[bool]   `key:"secure" doc:"Secure attribute of the affinity cookie. auto: if the client uses https"`
}

// Rule has what it matches, and keys that say what happens to a request. All that it matches must be as
// given. For each key the first rule counts that matches the request and has it.
//
// Action is one key, with Balancer, Status, To and KeepPath. Status is 404 for reject and 302 for redirect
// unless it is given; route does not use it.
type Rule struct {
	Hosts      []string `key:"hosts" also:"host|server_name|domains" rule:"any_host" doc:"Hosts of the request, without port. *.example.org: all hosts of the domain; *: all that no other rule for the port names. Not set: all"`
	PathPrefix string   `key:"path_prefix" also:"prefix|location" default:"/" rule:"path_prefix" doc:"Begin of the path, in whole segments. /old*: also of a part of one, as in /older"`
	Action     string   `key:"action" oneof:"route|reject|redirect" doc:"What to do. Not needed if the rule has another key that says something"`
	Balancer   string   `key:"balancer" rule:"balancer_or_none" doc:"For route: the balancer whose workers get the request. Not set: any"`
	Status     int      `key:"status" default:"404" doc:"For reject 400 to 599; for redirect 301, 302, 303, 307 or 308, and 302 if it is not set"`
	To         string   `key:"to" also:"url|target" rule:"target" doc:"For redirect: where to"`
	KeepPath   bool     `key:"keep_path" default:"false" doc:"For redirect: what follows path_prefix, and the query, is appended to the target"`

	Path    string         `key:"path" rule:"whole_path" doc:"The whole path"`
	Ports   []int          `key:"ports" also:"port|listeners" min:"1" max:"65535" doc:"Ports of the listeners that users came to. Not set: all"`
	Methods []string       `key:"methods" also:"method" rule:"method" doc:"Methods of the request. Not set: all"`
	Clients []netip.Prefix `key:"clients" also:"client|client_ip|remote_ip|source" doc:"Networks of the users. Not set: all"`
	Scheme  string         `key:"scheme" also:"protocol" oneof:"http|https" doc:"How users came, also to a trusted proxy in front. Not set: either"`

	AllowClients      []string            `key:"allow_clients" also:"allow|allowed_cidrs|allow_from" rule:"allowed" doc:"Networks that may come in, or all, or none. Others get 403"`
	ClientCertificate string              `key:"client_certificate" also:"client_auth" oneof:"required|none" doc:"required: users without a valid certificate get 403. A listener must ask for it: tls.client_auth"`
	RedirectToHTTPS   Auto[bool]          `key:"redirect_to_https" doc:"Redirects users who came by http. auto: not said"`
	ReplacePrefix     string              `key:"replace_prefix" also:"strip_prefix|rewrite" rule:"replacement" doc:"What workers get in place of path_prefix. /: it is cut off. Responses are rewritten to match: see rewrite_response"`
	RewriteResponse   Auto[bool]          `key:"rewrite_response" also:"proxy_redirect|proxy_pass_reverse" doc:"false: Location, Content-Location and cookie paths are forwarded as the worker sends them. auto: not set by this rule; the default is true"`
	BodyBytes         Auto[Size]          `key:"body_bytes" also:"max_body_size|client_max_body_size" doc:"Longest body of a request; others get 413. 0: no limit. auto: not said, so traffic.limits.body_bytes"`
	ResponseTimeout   Auto[time.Duration] `key:"response_timeout" also:"timeout|read_timeout" min:"1ms" doc:"How long a worker may take to answer. auto: not said, so upstream.response_timeout"`
	RequestHeaders    HeaderChanges       `key:"request_headers" doc:"Changes headers on the way to workers"`
	ResponseHeaders   HeaderChanges       `key:"response_headers" doc:"Changes headers on the way to users"`
	ErrorPages        map[string]string   `key:"error_pages" names:"error_status" rule:"page" doc:"Texts, by status, of the answers that quorate gives itself: 503: Back soon. May have variables"`
	ErrorPageFiles    map[string]string   `key:"error_page_files" names:"error_status" file:"page" into:"error_pages" doc:"The same from files of at most 64 KiB, such as 503: /etc/quorate/sorry.html. They are read when the configuration is, and the log has their texts"`
}

// HeaderChanges are what a rule does to headers. The key is each header's name.
type HeaderChanges struct {
	Set    map[string]string `key:"set" rule:"header_value" doc:"Headers with their values, in place of those that are there. May have variables"`
	Add    map[string]string `key:"add" rule:"header_value" doc:"Headers with their values, beside those that are there. May have variables"`
	Remove []string          `key:"remove" doc:"Names of headers"`
}

// Admin is about the admin port.
type Admin struct {
	Address      string               `key:"address" also:"port|listen|bind" default:"127.0.0.1:7302" rule:"address" doc:"Address to listen on"`
	TLS          AdminTLS             `key:"tls" doc:"Encrypts the admin port"`
	AllowedCIDRs Auto[[]netip.Prefix] `key:"allowed_cidrs" doc:"Networks that may ask. auto: loopback for a loopback address, else all that have a token or a client certificate"`
	TokensFile   string               `key:"tokens_file" file:"secret" reload:"yes" doc:"Tokens, one a line: name, role and hash. quorate token makes one"`
	Console      bool                 `key:"console" default:"true" doc:"Serves the console, pages for people, at /"`
	Manager      Manager              `key:"manager" doc:"The manager page of httpd, /mod_cluster-manager"`
}

// AdminTLS is on if CertFile is given.
type AdminTLS struct {
	CertFile     string `key:"cert_file" file:"plain" reload:"yes" doc:"Certificate, with its chain"`
	KeyFile      string `key:"key_file" file:"secret" reload:"yes" doc:"Its private key"`
	ClientAuth   string `key:"client_auth" default:"none" oneof:"none|request|require" doc:"Certificates of clients. request: checked if there is one; require: needed"`
	ClientCAFile string `key:"client_ca_file" file:"ca" reload:"yes" doc:"Authorities that must have signed them"`
}

// Manager is httpd's manager page.
type Manager struct {
	Enabled    bool `key:"enabled" default:"true" doc:"Serves the page"`
	CheckNonce bool `key:"check_nonce" default:"true" doc:"Obeys only links of the page itself"`
	AllowCmd   bool `key:"allow_cmd" default:"true" doc:"The page can enable, disable and stop"`
}

// Archive is the history for quorate replay.
type Archive struct {
	MaxAge   time.Duration `key:"max_age" default:"7d" doc:"History older than this is removed"`
	MaxBytes Size          `key:"max_bytes" default:"1GiB" doc:"When the history is larger, its oldest part is removed"`
}

// Log is the replica's own log. Output is stderr, stdout or a file.
type Log struct {
	Level  string `key:"level" default:"info" oneof:"debug|info|warn|error" reload:"yes" doc:"Lines below this level are left out"`
	Format string `key:"format" default:"auto" oneof:"auto|text|json" doc:"auto: text on a terminal, else json"`
	Output string `key:"output" also:"file|path" default:"stderr" rule:"given" doc:"stderr, stdout or a file"`
}

// AccessLog has one line per request. Output is stdout, stderr or a file. Sample is
// the share of requests that get a line; those that failed always do.
type AccessLog struct {
	Enabled bool     `key:"enabled" default:"true" doc:"Writes the lines"`
	Format  string   `key:"format" default:"auto" oneof:"auto|text|json|common|combined|vhost_combined" doc:"auto: text on a terminal, else json. The last three are those of httpd"`
	Output  string   `key:"output" also:"file|path" default:"stdout" rule:"given" doc:"stdout, stderr or a file"`
	Fields  []string `key:"fields" oneof:"user_agent|referer|user|forwarded_for|server_name|tls_version|tls_cipher" doc:"Fields beside the usual ones, for json and text"`
	Sample  Share    `key:"sample" default:"1.0" doc:"Share of requests that get a line. Failed ones always do"`
}

// Metrics for Prometheus.
type Metrics struct {
	Enabled   bool `key:"enabled" default:"true" doc:"Answers GET /metrics"`
	PerWorker bool `key:"per_worker" default:"true" doc:"Also metrics of each worker"`
}

// Standalone says that the replica is a cluster of one. It has no secret and no certificates, so
// the cluster ports are closed.
func (c *Config) Standalone() bool {
	return c.Cluster.SecretFile == "" && c.Cluster.TLS.CertFile == ""
}

// Voters is how many voters there should be: 1 if standalone, else shared.voters. auto is
// cluster.bootstrap_expect.
func (c *Config) Voters() int {
	if c.Standalone() {
		return 1
	}
	return c.Shared.Voters.Or(c.Cluster.BootstrapExpect)
}
