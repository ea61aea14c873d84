package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"go.yaml.in/yaml/v3"
)

// tlsConfig holds the mod_ssl directives of a host.
type tlsConfig struct {
	engine         *source.Directive // SSLEngine
	on             *source.Directive // the effective SSLEngine directive, or nil if TLS is off
	certs          []string
	keys           []string
	chain          string
	managed        bool              // mod_md supplies the certificate
	passPhrase     *source.Directive // SSLPassPhraseDialog
	clientAuth     string            // host-level SSLVerifyClient, as a client_auth value
	locationVerify *source.Directive // an SSLVerifyClient that requests a certificate inside a <Location>
	ca             string
	min            string
	crlCheck       string               // argument of SSLCARevocationCheck
	options        map[string]tlsOption // by configuration key
}

func (c *converter) writeMCMPListener(s *server, l *source.Directive, address string, h *host) {
	t := c.listenerTLS(s, []*host{h}, "mcmp.listeners[].tls", false)
	if t == nil && h.tls.on != nil {
		return
	}
	c.Doc.Add("mcmp.listeners", result.Object("address", address, "tls", t), l.Where())
}

// writeTrafficListener writes a traffic listener and records the virtual hosts of its port. It
// writes nothing and returns false if a TLS listener has no certificate, because the listener would
// otherwise serve plain HTTP.
func (c *converter) writeTrafficListener(s *server, l *source.Directive, address string, users []*host) bool {
	const key = "traffic.listeners[].tls"
	with := slices.DeleteFunc(slices.Clone(users), func(h *host) bool { return h.tls.on == nil })
	s.addPort(address, users).tls = len(with) > 0
	first := users[0]
	var t *yaml.Node
	if len(with) > 0 {
		first = with[0]
		if t = c.listenerTLS(s, with, key, true); t == nil {
			return false
		}
	} else if strings.EqualFold(l.Arg(1), "https") {
		c.Note(l, result.Manual, key, "the protocol is https, but no virtual host on this address has SSLEngine on")
	}
	http2Name := "h2c"
	if len(with) > 0 {
		http2Name = "h2"
	}
	h2 := source.OneOf(http2Name, cmp.Or(first.proto, s.main.proto))
	var names []string
	switch {
	case h2 && len(with) == 0:
		names = []string{"http/1.1", "h2"}
	case !h2 && len(with) > 0:
		names = []string{"http/1.1"} // httpd's default; quorate's default also includes h2
	}
	proxied := ""
	switch {
	case !s.main.proxyProtocol && !first.proxyProtocol:
	case len(s.trusted) == 0:
		c.Note(l, result.Manual, "traffic.listeners[].proxy_protocol", "omitted: list the front-end load balancers in traffic.trusted_proxies, then enable this setting")
	default:
		proxied = "true"
	}
	c.Doc.Add("traffic.listeners", result.Object("address", address, "protocols", names, "proxy_protocol", proxied, "tls", t), l.Where())
	return true
}

// listenerTLS returns the tls mapping of a listener, or nil if TLS is off or no certificate is
// configured.
func (c *converter) listenerTLS(s *server, hosts []*host, key string, users bool) *yaml.Node {
	first := hosts[0]
	if first.tls.on == nil {
		return nil
	}
	var certs []keyPair
	acme := ""
	for _, h := range hosts {
		own := h.tls
		if own.managed && users {
			acme = "true"
			continue
		}
		if len(own.certs) == 0 {
			own = s.main.tls
		}
		for i, cert := range own.certs {
			pair := keyPair{cert: cert, key: cert, chain: cmp.Or(h.tls.chain, s.main.tls.chain)} // by default, the certificate file also contains the key
			if i < len(own.keys) {
				pair.key = own.keys[i]
			}
			pair.password = c.passwordFile(s, h, key, pair.key)
			if !slices.Contains(certs, pair) {
				certs = append(certs, pair)
			}
		}
	}
	if len(certs) == 0 && acme != "" {
		certs = []keyPair{{}}
	} else if len(certs) == 0 {
		c.Note(first.tls.on, result.Manual, key, "the listener was omitted, because it has no SSLCertificateFile: add it manually with cert_file and key_file")
		return nil
	}
	var more *yaml.Node
	if len(certs) > 1 && !users {
		c.Note(first.tls.on, result.Manual, key, "an MCMP listener has only one certificate, so the others were omitted")
		certs = certs[:1]
	}
	for _, p := range certs[1:] {
		more = cmp.Or(more, &yaml.Node{Kind: yaml.SequenceNode})
		more.Content = append(more.Content, p.object())
	}
	caDir := c.listenerOption(s, hosts, key, "client_ca_dir")
	auth, ca := c.clientAuth(s, hosts, key, users, caDir != "")
	if auth == "" {
		caDir = ""
	}
	minimum := strings.TrimPrefix(cmp.Or(first.tls.min, s.main.tls.min), "1.2") // omit the default
	return certs[0].object(slices.Concat([]any{"acme", acme, "client_auth", auth, "client_ca_file", ca, "client_ca_dir", caDir},
		c.listenerOptions(s, hosts, key, auth != "", users), []any{"min_version", minimum, "certificates", more})...)
}

// clientAuth returns the client_auth and client_ca_file values of a listener. If only some hosts or
// paths need a client certificate, the listener requests one from every client, and rules reject
// requests that lack it.
func (c *converter) clientAuth(s *server, hosts []*host, key string, users, hasCADir bool) (auth, ca string) {
	main := s.main
	var needs, asks *host
	all := true
	for _, h := range hosts {
		is := cmp.Or(h.tls.clientAuth, main.tls.clientAuth)
		if is == "require" {
			needs = h
		} else {
			all = false
		}
		verifiesInLocation := h.tls.locationVerify != nil || main.tls.locationVerify != nil
		if is == "request" || is == "require" || verifiesInLocation {
			asks = h
		}
		usesCA := asks == h || !users
		if own := cmp.Or(h.tls.ca, main.tls.ca); usesCA && ca == "" {
			ca = own
		} else if usesCA && own != "" && own != ca {
			why := "all virtual hosts on an address share one CA file, " + ca + ": give this host an address of its own for " + own
			step := manual(key+".client_ca_file", why)
			if users {
				step = closed(step.path, closedNote(why))
				h.deny(h.tls.on.Where(), everything)
			}
			c.report(h.tls.on, step)
		}
	}
	if asks == nil {
		return "", ""
	}
	lacksCA := ca == "" && !hasCADir
	listenerCanRequire := all && !lacksCA
	if users && needs != nil && !listenerCanRequire {
		for _, h := range hosts {
			if cmp.Or(h.tls.clientAuth, main.tls.clientAuth) == "require" {
				h.always = append(h.always, ruleWith(h.top.from, match{prefix: "/"}, "client_certificate", "required"))
			}
		}
	}
	if lacksCA {
		s.mcmpLacksCA = s.mcmpLacksCA || (!users && needs != nil)
		c.Note(asks.tls.on, result.Manual, key+".client_ca_file", "no SSLCACertificateFile is set, so no client certificate is accepted: set client_auth and client_ca_file")
		return "", ""
	}
	if needs != nil && all {
		return "require", ca
	}
	return "request", ca
}

func tlsPath(s scope) string {
	if s.host.mcmp {
		return "mcmp.listeners[].tls"
	}
	return "traffic.listeners[].tls"
}

func handleSSLEngine(w *walker, d *source.Directive, s scope) outcome {
	if !isOn(d.Arg(0)) {
		return needless("")
	}
	return converted(tlsPath(s), "")
}

func handleSSLVerifyClient(w *walker, d *source.Directive, s scope) outcome {
	how, known := map[string]string{"none": "none", "optional": "request", "require": "require"}[strings.ToLower(d.Arg(0))]
	switch {
	case !known:
		return manual(tlsPath(s)+".client_auth", "this mode is not supported: quorate always verifies a certificate that a client presents")
	case !s.inLocation:
		s.host.tls.clientAuth = how
		return converted(tlsPath(s)+".client_auth", "")
	}
	needs := "none"
	if how != "none" {
		s.host.tls.locationVerify = d
	}
	if how == "require" {
		needs = "required"
	}
	s.section.others = append(s.section.others, ruleWith(d.Where(), match{prefix: "/"}, "client_certificate", needs))
	return converted("shared.rules[].client_certificate", "")
}

func handleSSLProxyCheckPeerName(w *walker, d *source.Directive, s scope) outcome {
	w.setScoped(d, s, keyCheckPeerName, d.Arg(0))
	return converted(keyVerify, "")
}

// handleSSLProtocol converts SSLProtocol and SSLProxyProtocol to the oldest TLS version that they
// enable, but no older than 1.2.
func handleSSLProtocol(w *walker, d *source.Directive, s scope) outcome {
	allowed := map[string]bool{}
	all := []string{"tlsv1", "tlsv1.1", "tlsv1.2", "tlsv1.3"}
	for _, a := range d.Args {
		a = strings.ToLower(a)
		name := strings.TrimLeft(a, "+-")
		for _, v := range all {
			if name == "all" || name == v {
				allowed[v] = a[0] != '-'
			}
		}
	}
	note := ""
	if allowed["tlsv1"] || allowed["tlsv1.1"] {
		note = "quorate requires at least TLS 1.2"
	}
	minimum := "1.3"
	if allowed["tlsv1.2"] || note != "" {
		minimum = "1.2"
	}
	if d.Is("SSLProxyProtocol") {
		w.setGlobal(d, s, "upstream.tls.min_version", minimum)
		return converted("upstream.tls.min_version", note)
	}
	s.host.tls.min = minimum
	return converted(tlsPath(s)+".min_version", note)
}

// handleSSLFile converts the directives that name a certificate, key, chain or CA file.
func handleSSLFile(w *walker, d *source.Directive, s scope) outcome {
	t := &s.host.tls
	name := w.conv.files.FullName(d.Arg(0))
	key := ""
	switch strings.ToLower(d.Name) {
	case "sslcertificatefile":
		t.certs = append(t.certs, name)
	case "sslcertificatekeyfile":
		t.keys = append(t.keys, name)
	case "sslcertificatechainfile":
		t.chain, key = name, ".chain_file"
	default:
		t.ca, key = name, ".client_ca_file"
	}
	return converted(tlsPath(s)+key, "")
}
