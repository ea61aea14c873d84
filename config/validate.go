package config

import (
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/textfmt"
)

// validate runs all checks on the configuration.
func (l *loader) validate(root reflect.Value) {
	l.checkValues(root)
	l.checkCluster()
	l.checkMCMP()
	l.checkAdmin()
	l.checkMetrics()
	l.checkTracing()
	l.checkTraffic()
	l.checkFileSettings()
	l.checkUpstream()
	l.checkSites()
	l.checkRules()
	l.checkWaitWorker("shared.wait_worker", l.cfg.Shared.WaitWorker)
	l.checkApplications()
	l.checkTeams()
	l.checkWorkers()
	l.warnOfUnmatchedTCPListeners()
	l.checkZones()
	l.checkFloatingIPs()
	l.checkACME()
	l.checkAddresses()
	l.checkOutputs()
}

// checkValues validates each value against the tags of its key.
func (l *loader) checkValues(root reflect.Value) {
	walkLeaves(root, "", func(x leaf) {
		if !x.isValidZero() {
			l.checkLeaf(x)
		}
	})
}

// acceptsZero caches for each *field whether its zero value is valid, because most keys of a rule are unset.
var acceptsZero sync.Map

// isValidZero reports whether the leaf has its zero value, and that value needs no further check.
func (l leaf) isValidZero() bool {
	if !l.value.IsZero() {
		return false
	}
	isValid, isKnown := acceptsZero.Load(l.field)
	if !isKnown {
		trial := newLoader("")
		trial.checkLeaf(l)
		isValid = len(trial.errs.List) == 0
		acceptsZero.Store(l.field, isValid)
	}
	return isValid.(bool)
}

func (l *loader) checkLeaf(x leaf) {
	if names := x.tag.Get("names"); names != "" {
		l.checkNames(x, names)
	}
	tags := valueTagsOf(x.tag)
	x.eachScalar(func(path string, v reflect.Value) { l.checkTags(path, v, tags) })
}

// valueTags holds the tags that restrict the values of a key, so that a long list parses them once.
type valueTags struct{ oneOf, byDefault, min, max, rule, file string }

func valueTagsOf(tag reflect.StructTag) *valueTags {
	return &valueTags{tag.Get("oneof"), tag.Get("default"), tag.Get("min"), tag.Get("max"), tag.Get("rule"), tag.Get("file")}
}

// addError adds an error for the key at path, at the position where the key was set. It does
// nothing if that key or an enclosing one already has an error.
func (l *loader) addError(path, rule, advice string) {
	if l.bad.nearest(path) == nil {
		at, value := l.cfg.sourceOf(path)
		l.fail(at, path, value, rule, advice)
	}
}

// refuseChange reports a shared setting that must not be applied to a cluster. In a replica's own file it
// causes only a warning, so that the replica still starts.
func (l *loader) refuseChange(path, rule, advice string) {
	if l.sent {
		l.addError(path, rule, advice)
		return
	}
	l.warn(path, rule+"; "+advice)
	at, value := l.cfg.sourceOf(path)
	l.cfg.refusals = append(l.cfg.refusals, Error{Place: at.place, Key: path, Value: maskQuotedValue(path, value), Rule: rule, Advice: advice, order: at.order})
}

// warn adds a warning about the key at path.
func (l *loader) warn(path, what string) {
	at, value := l.cfg.sourceOf(path)
	l.cfg.Warnings = append(l.cfg.Warnings, Error{Place: at.place, Key: path, Value: maskQuotedValue(path, value), Rule: what}.String())
}

// checkNames validates the keys of a map against a string format.
func (l *loader) checkNames(x leaf, rule string) {
	for _, name := range sortedKeys(x.value) {
		if broken := checkText(rule, name); broken != "" {
			l.addError(joinPath(x.path(), name), "the key "+broken, "")
		}
	}
}

// verbatimRules are the string formats in which quotes and surrounding whitespace can be intentional.
var verbatimRules = []string{"page", "body", "header_value", "verbatim", "log_format"}

// checkTags validates one value against the tags of its key.
func (l *loader) checkTags(path string, v reflect.Value, tags *valueTags) {
	if tags.oneOf != "" {
		words, text := strings.Split(tags.oneOf, "|"), formatText(v)
		notSet := text == "" && tags.byDefault == "" && !strings.HasSuffix(path, "]")
		if !notSet && !slices.Contains(words, text) {
			l.addError(path, "must be "+textfmt.Alternatives(words), "")
		}
	}
	low, high := tags.min, tags.max
	below := low != "" && v.Int() < parseBound(v.Type(), low)
	above := high != "" && v.Int() > parseBound(v.Type(), high)
	switch {
	case !below && !above:
	case low == "":
		l.addError(path, "must be at most "+high, "")
	case high == "":
		l.addError(path, "must be at least "+low, "")
	default:
		l.addError(path, "must be between "+low+" and "+high, "")
	}
	if rule := tags.rule; rule != "" {
		if broken := checkText(rule, v.String()); broken != "" {
			l.addError(path, broken, bracketAdvice(rule, v.String()))
		}
	}
	if v.Kind() == reflect.String && !slices.Contains(verbatimRules, tags.rule) {
		if broken := checkStrayChars(v.String()); broken != "" {
			l.addError(path, broken, "")
		}
	}
	if kind := tags.file; kind == "" || v.String() == "" || l.sent {
		return
	} else if !l.noFiles {
		l.checkFile(path, v.String(), kind)
	} else if l.checkLiteralPath(path, v.String()) {
		l.bad.set(path, position{}) // this disables the checks of its contents
	}
}

// parseBound parses a min or max tag as a value of type t.
func parseBound(t reflect.Type, text string) int64 {
	v := reflect.New(t).Elem()
	if err := parseText(v, text); err != nil {
		panic("config: bound " + text + ": " + err.Error())
	}
	return v.Int()
}

func (l *loader) checkCluster() {
	c := &l.cfg.Cluster
	for i, seed := range c.Join {
		c.Join[i] = withGossipPort(seed)
	}
	if n := c.BootstrapExpect; n == 2 {
		l.addError("cluster.bootstrap_expect", "must be 1, 3, 5 or 7",
			"with two hosts, add a witness: a third replica with traffic.listeners: [], which needs only a few MB and can run on a worker's host\n"+
				"alternatively, set this and shared.voters to 1; the second replica then keeps serving traffic if the first fails")
	} else if !slices.Contains([]int{1, 3, 5, 7}, n) {
		l.addError("cluster.bootstrap_expect", "must be 1, 3, 5 or 7", "")
	}
	certs := c.TLS != ClusterTLS{}
	switch t := c.TLS; {
	case !certs:
	case t.CertFile == "" && t.KeyFile == "":
		l.rejectKeyPairOptions("cluster.tls", t.KeyPairOptions)
		if t.CAFile != "" {
			l.addError("cluster.tls.ca_file", "requires cert_file and key_file", "")
		}
	case t.CAFile == "" && t.CertFile != "":
		l.addError("cluster.tls.cert_file", "requires key_file and ca_file", "")
	default:
		l.checkPair("cluster.tls", t.Pair())
	}
	if c.SecretFile == "" && !certs {
		const rule, advice = "requires cluster.secret_file", "generate a cluster secret with `quorate secret --out FILE` and copy it to all replicas"
		if len(c.Join) > 0 {
			l.addError("cluster.join", rule, advice)
		}
		if c.BootstrapExpect > 1 {
			l.addError("cluster.bootstrap_expect", rule, advice)
		}
	}
	switch names := slices.Compact(slices.Sorted(slices.Values(c.PermanentReplicas))); {
	case len(names) == 0:
	case len(c.Join) == 0:
		l.addError("cluster.permanent_replicas", "requires cluster.join", "")
	case len(names) < c.BootstrapExpect:
		l.addError("cluster.permanent_replicas", fmt.Sprintf("must list at least %d different names", c.BootstrapExpect),
			"only permanent replicas count towards cluster.bootstrap_expect")
	}
	l.checkReach()
}

// checkReach rejects a loopback cluster address if cluster.join lists a remote replica.
func (l *loader) checkReach() {
	c := &l.cfg.Cluster
	away := slices.IndexFunc(c.Join, func(seed string) bool { return !isLoopback(hostport.Host(seed)) })
	if away < 0 {
		return
	}
	rule := "is a loopback address, but cluster.join lists the remote replica " + c.Join[away]
	if c.AdvertiseAddress != "" {
		if isLoopback(c.AdvertiseAddress) {
			l.addError("cluster.advertise_address", rule, "")
		}
		return
	}
	const advice = "set cluster.advertise_address, or listen on 0.0.0.0"
	if isLoopback(hostport.Host(c.Address)) {
		l.addError("cluster.address", rule, advice)
	}
	if isLoopback(hostport.Host(c.GossipAddress)) {
		l.addError("cluster.gossip_address", rule, advice)
	}
}

// checkAdvertise rejects an advertised address that workers cannot reach.
func (l *loader) checkAdvertise(m *MCMP) {
	const path = "mcmp.advertise.address"
	a := &m.Advertise
	if a.Address != "" {
		host := a.Address
		if h, _, err := net.SplitHostPort(a.Address); err == nil {
			host = h
			if !isAddress(a.Address, false) {
				l.addError(path, "must be a HOST or HOST:PORT that workers can reach", "")
				return
			}
		}
		if !isHost(host) || hostport.IsWildcard(host) {
			l.addError(path, "must be a HOST or HOST:PORT that workers can reach", bracketAdvice("address", a.Address))
		} else if meant := withBrackets(a.Address); meant != "" {
			l.warn(path, "is read as an IPv6 address without a port; to specify a port, write "+strconv.Quote(meant))
		}
		return
	}
	switch {
	case !a.Enabled:
	case len(m.Listeners) == 0:
		l.addError("mcmp.advertise.enabled", "there is no MCMP listener to advertise", "")
	case isLoopback(hostport.Host(m.Listeners[0].Address)):
		l.warn("mcmp.advertise.enabled", "mcmp.listeners[0] has a loopback address, so only workers on this host can reach it")
	}
}

func (l *loader) checkMCMP() {
	m := &l.cfg.MCMP
	l.checkAdvertise(m)
	if m.ReplyBudget <= 0 || m.ReplyBudget >= 20*time.Second {
		l.addError("mcmp.reply_budget", "must be greater than 0 and less than 20s, the time after which workers time out", "")
	}
	l.checkCIDRs("mcmp.allowed_cidrs", m.AllowedCIDRs)
	for i, x := range m.Listeners {
		path := indexPath("mcmp.listeners", i)
		clientAuth := ""
		if x.TLS != nil {
			l.checkListenerTLS(path+".tls", x.TLS, false, l.checkPair(path+".tls", x.TLS.Pair()))
			clientAuth = x.TLS.ClientAuth
		}
		hasAccessControl := m.AllowedCIDRs.Given || clientAuth == "require" || m.TokensFile != ""
		if !isLoopback(hostport.Host(x.Address)) && !hasAccessControl {
			l.addError(l.addressPath(path), "a non-loopback address requires access control", "set mcmp.allowed_cidrs, tls.client_auth: require or mcmp.tokens_file")
		}
	}
}

func (l *loader) checkAdmin() {
	a := &l.cfg.Admin
	l.checkCIDRs("admin.allowed_cidrs", a.AllowedCIDRs)
	switch t := a.TLS; {
	case t.CertFile != "" || t.KeyFile != "":
		l.checkPair("admin.tls", t.Pair())
		l.checkClientAuth("admin.tls", t.ClientAuth, t.ClientCAFile, t.ClientVerification)
	case t.ClientAuth != "none":
		l.addError("admin.tls.client_auth", "requires cert_file and key_file", "")
	default:
		l.rejectKeyPairOptions("admin.tls", t.KeyPairOptions)
		l.rejectClientKeys("admin.tls", t.ClientCAFile, t.ClientVerification, "requires cert_file and key_file")
	}
	hasAccessControl := a.AllowedCIDRs.Given || a.TLS.ClientAuth == "require" || a.TokensFile != ""
	if !isLoopback(hostport.Host(a.Address)) && !hasAccessControl {
		l.addError("admin.address", "a non-loopback address requires access control", "set admin.allowed_cidrs, admin.tls.client_auth: require or admin.tokens_file")
	}
}

// checkCIDRs rejects an empty allowlist.
func (l *loader) checkCIDRs(path string, a Auto[[]netip.Prefix]) {
	if a.Given && len(a.Value) == 0 && !l.hasError(path) {
		l.addError(path, "must list at least one network, or be auto", "")
	}
}

// hasError reports whether path or a key below it has an error.
func (l *loader) hasError(path string) bool { return l.bad.contains(path) }

// addressPath returns the key under which a listener's address was set, which is the list item
// itself if the short form was used.
func (l *loader) addressPath(item string) string {
	if full := item + ".address"; l.cfg.positions.contains(full) {
		return full
	}
	return item
}

func (l *loader) checkTraffic() {
	t := &l.cfg.Traffic
	secured := slices.ContainsFunc(t.Listeners, func(x TrafficListener) bool { return x.TLS != nil && !x.IsTCP() })
	for i, x := range t.Listeners {
		path := indexPath("traffic.listeners", i)
		if x.ProxyProtocol && len(t.TrustedProxies) == 0 {
			l.addError(path+".proxy_protocol", "requires traffic.trusted_proxies", "list the networks whose PROXY protocol headers are trusted")
		}
		l.checkListenerProtocol(path, x)
		switch {
		case !x.RedirectToHTTPS || x.IsTCP():
		case x.TLS != nil:
			l.addError(path+".redirect_to_https", "the listener already uses TLS: remove either redirect_to_https or tls", "")
		case !secured && len(t.TrustedProxies) == 0: // no warning with trusted proxies, because they may terminate TLS
			l.warn(path+".redirect_to_https", "no traffic listener uses TLS, so another server must handle the HTTPS requests")
		}
		if x.Protocols.Given && len(x.Protocols.Value) == 0 && !l.hasError(path+".protocols") {
			l.addError(path+".protocols", "must be auto, or list http/1.1, h2 or both", "")
		}
		if x.TLS != nil {
			l.checkTrafficTLS(path+".tls", x)
		}
	}
	if t.TrustClientCertHeaders && len(t.TrustedProxies) == 0 {
		l.addError("traffic.trust_client_cert_headers", "requires traffic.trusted_proxies", "")
	}
}

func (l *loader) checkUpstream() {
	l.checkHealthHeaders("upstream.health_headers", "upstream.health.host", l.cfg.Upstream.HealthHeaders)
	t := &l.cfg.Upstream.TLS
	if t.CertFile != "" || t.KeyFile != "" {
		l.checkPair("upstream.tls", t.Pair())
	} else {
		l.rejectKeyPairOptions("upstream.tls", t.KeyPairOptions)
	}
	if t.Verify == "none" {
		l.warn("upstream.tls.verify", "anyone on the network can impersonate a worker")
	}
}

// checkAddresses rejects two TCP listeners on the same address.
func (l *loader) checkAddresses() {
	c := l.cfg
	type use struct{ path, address string }
	uses := []use{}
	for i, x := range c.MCMP.Listeners {
		uses = append(uses, use{l.addressPath(indexPath("mcmp.listeners", i)), x.Address})
	}
	for i, x := range c.Traffic.Listeners {
		uses = append(uses, use{l.addressPath(indexPath("traffic.listeners", i)), x.Address})
	}
	uses = append(uses, use{"admin.address", c.Admin.Address}, use{"metrics.address", c.Metrics.Address})
	if !c.Standalone() {
		uses = append(uses, use{"cluster.address", c.Cluster.Address}, use{"cluster.gossip_address", c.Cluster.GossipAddress})
	}
	byPort := map[string][]use{}
	for _, a := range uses {
		_, port, _ := net.SplitHostPort(a.address)
		port = strings.TrimLeft(port, "0")
		for _, b := range byPort[port] {
			if !addressesConflict(a.address, b.address) {
				continue
			}
			// If only one of the two addresses was set explicitly, report the error for that key
			// rather than for the default.
			first, second := b.path, a.path
			if !c.positions.contains(second) && c.positions.contains(first) {
				first, second = second, first
			}
			l.addError(second, "uses the same address as "+first, "")
			break
		}
		byPort[port] = append(byPort[port], a)
	}
}

// addressesConflict reports whether two listen addresses cannot both be bound. A wildcard address
// occupies its port on every interface. Port 0 never conflicts.
func addressesConflict(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil {
		return false
	}
	nA, _ := strconv.Atoi(portA)
	nB, _ := strconv.Atoi(portB)
	if nA != nB || nA == 0 {
		return false
	}
	return hostport.IsWildcard(hostA) || hostport.IsWildcard(hostB) || sameHost(hostA, hostB)
}

// sameHost reports whether a and b denote the same host. IP addresses are compared by value and
// names case-insensitively. The name localhost equals 127.0.0.1.
func sameHost(a, b string) bool {
	ipA, errA := netip.ParseAddr(strings.Replace(strings.ToLower(a), "localhost", "127.0.0.1", 1))
	ipB, errB := netip.ParseAddr(strings.Replace(strings.ToLower(b), "localhost", "127.0.0.1", 1))
	if errA == nil && errB == nil {
		return ipA.Unmap() == ipB.Unmap()
	}
	return strings.EqualFold(a, b)
}

// isLoopback reports whether host is a loopback address or a localhost name. It does not resolve
// other names.
func isLoopback(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().IsLoopback()
	}
	name := strings.ToLower(host)
	return name == "localhost" || strings.HasSuffix(name, ".localhost")
}
