package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"go.yaml.in/yaml/v3"
)

// scopedSetting is a global setting of quorate whose value can differ between routes in httpd.
type scopedSetting struct {
	key      string
	fallback string             // httpd's default
	applies  func(*use) bool    // whether the setting affects a use; nil stands for all
	derive   func(*use) setting // computes a value that depends on several directives
	safest   []string           // if routes must share a value, these take precedence, in this order
	isList   bool               // the value is a list of words, or "none"
	noGlobal bool               // narrowing.go does not write the global setting

	// The narrower settings, if there are any.
	workerKey      string
	ruleKey        string
	applicationKey string
	encode         func(value string) *yaml.Node // returns the value of applicationKey

	applicationWarning string // how applicationKey differs from httpd, reported once if it is written
}

const (
	keyResponseTimeout = "upstream.response_timeout_default"
	keyUpgrades        = "upstream.upgrade.protocols"
	keyVerify          = "upstream.tls.verify"
	keyForce           = "shared.affinity.force"
	keyAJPSecret       = "upstream.ajp.secret_file"
	keyHealthCheck     = "shared.applications[].health_check"
	keyBalancing       = "shared.applications[].balancing"
	keyRequestLimit    = "traffic.limits.requests_per_connection"

	// These directives have no setting of their own, but contribute to others.
	keyTimeout, keyKeepAlive, keyCheckPeerName = "Timeout", "KeepAlive", "SSLProxyCheckPeerName"
)

// scopedSettings lists every global setting that httpd scopes to a host, section, balancer or worker,
// except for those that always become rules if hosts differ: see writePreserveHost, writeEncodedSlash
// and handleLimitRequestBody. A setting that is missing here must be server-wide in httpd too, or
// must not affect requests.
var scopedSettings = []scopedSetting{
	{key: "traffic.timeouts.idle", fallback: "5s"},
	{key: "traffic.timeouts.header", fallback: "40s"},
	{key: "traffic.timeouts.body", fallback: "60s"},
	{key: "traffic.timeouts.write", fallback: "60s"},
	{key: "traffic.body_min_rate", fallback: "500B/s"},
	{key: keyRequestLimit, fallback: "100", derive: requestsPerConnection},
	{key: "traffic.limits.request_line_bytes", fallback: "8190"},
	{key: "traffic.limits.header_bytes", fallback: "32KiB"},
	{key: "traffic.limits.headers", fallback: "100"},
	{key: "traffic.http2.max_concurrent_streams", fallback: "100"},
	{key: "traffic.path.merge_slashes", fallback: "true"},
	{key: "traffic.disallowed_methods", fallback: "TRACE", isList: true},

	{key: keyResponseTimeout, fallback: "60s", applies: reachesWorker, derive: responseTimeout, workerKey: "response_timeout", ruleKey: "response_timeout"},
	{key: "upstream.connect_timeout", applies: reachesWorker},
	{key: keyUpgrades, fallback: "none", applies: canUpgrade, isList: true, ruleKey: "upgrade_protocols"},
	{key: "upstream.forwarded.x_forwarded", fallback: "true", applies: usesHTTP},
	{key: "upstream.ajp.max_packet_bytes", fallback: "8KiB", applies: usesAJP},
	{key: keyAJPSecret, applies: usesAJP, safest: []string{"set"}, noGlobal: true},

	{key: keyVerify, fallback: "none", applies: usesTLS, derive: workerVerification, safest: []string{"full", "ca"}, applicationKey: "worker_tls.verify", encode: result.Scalar},
	{key: "upstream.tls.ca_file", applies: verifiesWorker},
	{key: "upstream.tls.cert_file", applies: usesTLS},
	{key: "upstream.tls.key_file", applies: usesTLS},
	{key: "upstream.tls.chain_file", applies: usesTLS},
	{key: "upstream.tls.min_version", fallback: "1.2", applies: usesTLS},

	{key: keyHealthCheck, applies: isStatic, noGlobal: true, applicationKey: "health_check", encode: healthCheckNode, applicationWarning: ignoredCheckWarning},
	{key: "upstream.health.probe", fallback: "auto", applies: isProbed},
	{key: "upstream.health.path", fallback: "*", applies: usesHTTP},
	{key: "upstream.health.interval", applies: isProbed},
	{key: "upstream.health.fails", fallback: "1", applies: isProbed},

	{key: keyBalancing, fallback: "auto", applies: isStatic, noGlobal: true, applicationKey: "balancing", encode: result.Scalar},
	{key: "shared.max_attempts", applies: canRetry},
	{key: keyForce, fallback: "false", applies: reachesWorker, derive: forcedAffinity, applicationKey: "failover", encode: failoverNode},
	{key: "shared.affinity.cookie", fallback: jsessionid, applies: readsRouteCookie, derive: routeCookieName, applicationKey: "route_cookie", encode: result.Scalar},
	{key: "shared.affinity.secure", fallback: "auto", applies: setsAffinityCookie},
	{key: "shared.affinity.same_site", fallback: "auto", applies: setsAffinityCookie},
}

func isScoped(key string) bool {
	return slices.ContainsFunc(scopedSettings, func(x scopedSetting) bool { return x.key == key })
}

// valueFor returns httpd's effective value for a use.
func (x *scopedSetting) valueFor(u *use) setting {
	found := u.lookup(x.key)
	if x.derive != nil {
		found = x.derive(u)
	}
	return cmp.Or(found, setting{value: x.fallback})
}

func reachesWorker(u *use) bool { return !u.files }
func isStatic(u *use) bool      { return u.member != nil }
func usesHTTP(u *use) bool      { return u.hasScheme("http") }
func usesTLS(u *use) bool       { return u.hasScheme("https") }
func usesAJP(u *use) bool       { return u.hasScheme("ajp") }
func verifiesWorker(u *use) bool {
	return usesTLS(u) && cmp.Or(workerVerification(u).value, "none") != "none"
}

func canUpgrade(u *use) bool {
	return usesHTTP(u) || (isStatic(u) && u.target.balancer.written().connectors != nil)
}

func canRetry(u *use) bool {
	return !u.files && (!isStatic(u) || len(u.target.balancer.members) > 1)
}

// isProbed reports whether httpd checked a worker without a path of its own. Next to mod_cluster,
// whose probe can request a path, all static workers count.
func isProbed(u *use) bool {
	_, requestsPath := u.server.clusterSettings["upstream.health.path"]
	if u.files {
		return false
	}
	return !isStatic(u) || requestsPath || u.lookup("upstream.health.probe").d != nil
}

func requestsPerConnection(u *use) setting {
	if keepAlive := u.lookup(keyKeepAlive); isOff(keepAlive.value) {
		return setting{keepAlive.d, "1"}
	}
	return u.lookup(keyRequestLimit)
}

func responseTimeout(u *use) setting {
	var ofWorker setting
	if isStatic(u) {
		ofWorker = cmp.Or(u.workerSettings()[keyResponseTimeout], cmp.Or(u.worker, u.member).proxyTimeout)
	}
	return cmp.Or(ofWorker, u.lookup(keyResponseTimeout), u.lookup(keyTimeout))
}

func workerVerification(u *use) setting {
	verify := u.lookup(keyVerify)
	if verify.value == "full" && isOff(u.lookup(keyCheckPeerName).value) {
		verify.value = "ca"
	}
	return verify
}

// forcedAffinity returns the nofailover parameter, which has no effect without sticky sessions.
func forcedAffinity(u *use) setting {
	if stickyCookie(u).value == "" {
		return setting{}
	}
	return u.lookup(keyForce)
}

func failoverNode(force string) *yaml.Node {
	return result.Scalar(map[string]string{"true": "false", "false": "true"}[force])
}

// stickyCookie returns the stickysession parameter of a static balancer.
func stickyCookie(u *use) setting {
	if !isStatic(u) {
		return setting{}
	}
	return u.target.balancer.sticky
}

func setsAffinityCookie(u *use) bool {
	return isStatic(u) && u.server.usesBalancerCookie(u.target.balancer)
}

func readsRouteCookie(u *use) bool {
	if u.files {
		return false
	}
	if !isStatic(u) {
		return true
	}
	return stickyCookie(u).value != "" && !setsAffinityCookie(u)
}

func routeCookieName(u *use) setting {
	if cookie := stickyCookie(u); !strings.EqualFold(cookie.value, jsessionid) {
		return cookie
	}
	return setting{}
}
