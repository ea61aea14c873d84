package wildfly

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"go.yaml.in/yaml/v3"
)

// convertServer converts the listeners and hosts of the Undertow server.
func (w *converter) convertServer() {
	w.reportAttributes(w.server, result.Converted, "shared.rules", "", "default-host")
	w.reportAttributes(w.server, result.Needless, "", noteApplicationSetting, "servlet-container")
	w.assignManagementPort()
	for _, l := range w.server.children {
		switch l.name {
		case "http-listener", "https-listener":
			if l.get("enabled") == "false" && !w.isManagementListener(l) {
				w.b.Note(w.directiveFor(l, ""), result.Needless, "", "the listener is disabled")
				for _, a := range l.attrs {
					w.b.Note(w.directiveFor(l, a.name), result.Needless, "", "the listener is disabled")
				}
				continue
			}
			if w.isManagementListener(l) && !w.sharedPort {
				w.b.Note(w.directiveFor(l, "socket-binding"), result.Converted, "mcmp.listeners", "accepts only MCMP")
				for _, a := range l.attrs {
					switch {
					case a.name == "enabled" && l.get(a.name) == "false":
						w.b.NoteAccess(w.directiveFor(l, a.name), result.Closed, "mcmp.listeners", "this listener was disabled, so it listens only on loopback: set its address if workers must register")
					case !slices.Contains([]string{"name", "socket-binding", "ssl-context", "security-realm", "verify-client"}, a.name):
						w.b.Note(w.directiveFor(l, a.name), result.Needless, "", "MCMP listeners use the settings in the mcmp section")
					}
				}
				continue
			}
			w.convertListener(l)
		case "ajp-listener":
			w.b.Note(w.directiveFor(l, "socket-binding"), result.Manual, "", "quorate accepts client traffic only over HTTP and HTTPS, not AJP")
		case "host": // handled by convertHosts
		default:
			w.b.Note(w.directiveFor(l, ""), result.Manual, "", "not converted")
		}
	}
	w.reportListenerConflicts()
	w.convertHosts()
}

// listeners returns the HTTP and HTTPS listeners of the server.
func (w *converter) listeners() []*element {
	return append(w.server.find("http-listener"), w.server.find("https-listener")...)
}

// enabledListeners returns the listeners that accept connections.
func (w *converter) enabledListeners() []*element {
	return slices.DeleteFunc(w.listeners(), func(l *element) bool { return l.get("enabled") == "false" })
}

// trafficListeners returns the enabled listeners that clients keep.
func (w *converter) trafficListeners() []*element {
	return slices.DeleteFunc(w.enabledListeners(), func(l *element) bool { return w.isManagementListener(l) && !w.sharedPort })
}

// usesForwardedAddresses reports whether a listener takes the client's address from X-Forwarded-For.
func (w *converter) usesForwardedAddresses() bool {
	return slices.ContainsFunc(w.trafficListeners(), func(l *element) bool { return l.get("proxy-address-forwarding") == "true" })
}

// disallowedMethods returns the methods that any listener rejects.
func (w *converter) disallowedMethods() []string {
	all := []string{}
	for _, l := range w.trafficListeners() {
		methods := "TRACE"
		if l.attr("disallowed-methods").name != "" {
			methods = l.get("disallowed-methods")
		}
		for method := range strings.FieldsSeq(strings.ReplaceAll(methods, ",", " ")) {
			if !slices.Contains(all, method) {
				all = append(all, method)
			}
		}
	}
	return all
}

// reportListenerConflicts reports the attributes that differ between listeners, but have one setting in quorate.
func (w *converter) reportListenerConflicts() {
	keys := map[string]string{"disallowed-methods": "traffic.disallowed_methods", "max-header-size": "traffic.limits.header_bytes"}
	earlier := map[string]string{}
	for _, l := range w.trafficListeners() {
		for _, a := range l.attrs {
			key := cmp.Or(keys[a.name], copiedAttributes[a.name].path)
			if value, isSet := earlier[a.name]; isSet && key != "" && value != l.get(a.name) {
				w.b.Note(w.directiveFor(l, a.name), result.Manual, key, "another listener has "+value+", but this setting applies to all listeners: choose one value")
			}
			earlier[a.name] = l.get(a.name)
		}
	}
}

func (w *converter) convertListener(l *element) {
	secure := l.name == "https-listener"
	var protocols []string
	var tls *yaml.Node
	if secure {
		tls = w.listenerTLS(l)
	}
	for _, a := range l.attrs {
		d := w.directiveFor(l, a.name)
		value := l.get(a.name)
		switch a.name {
		case "name":
		case "socket-binding":
			w.b.Note(d, result.Converted, "traffic.listeners", "")
		case "ssl-context", "security-realm":
			if tls == nil {
				w.reportKeyStore(d, "traffic.listeners[].tls")
			}
		case "verify-client":
			if tls != nil { // listenerTLS converts only listeners that do not verify clients
				w.b.Note(d, result.Needless, "", "")
				continue
			}
			v := map[string]string{"NOT_REQUESTED": "none", "REQUESTED": "request", "REQUIRED": "require"}[value]
			w.b.Note(d, result.Manual, "traffic.listeners[].tls.client_auth", "set this to "+cmp.Or(v, "none")+" when you add the certificate")
		case "enable-http2":
			w.b.Note(d, result.Converted, "traffic.listeners[].protocols", "")
		case "proxy-protocol":
			if value == "true" {
				w.b.Note(d, result.Manual, "traffic.listeners[].proxy_protocol", "omitted: list the front-end load balancers in traffic.trusted_proxies, then enable this setting")
				continue
			}
			w.b.Note(d, result.Needless, "", "")
		case "proxy-address-forwarding":
			kind, why := result.Needless, ""
			if value == "true" {
				kind = result.Manual
				why = "list the networks of the front-end load balancers"
			}
			w.b.Note(d, kind, "traffic.trusted_proxies", why)
		case "certificate-forwarding":
			w.b.Note(d, result.Manual, "traffic.trust_client_cert_headers", "enable this setting to pass the certificate headers of trusted proxies on to the workers")
		case "enabled-cipher-suites":
			w.b.Note(d, result.Manual, "traffic.listeners[].tls.cipher_suites", "list the allowed cipher suites")
		case "enabled-protocols":
			if strings.Contains(value, "TLSv1.2") {
				w.b.Note(d, result.Needless, "", "")
				continue
			}
			w.b.Note(d, result.Manual, "traffic.listeners[].tls.min_version", "set the oldest allowed version")
		case "max-header-size":
			if n, ok := w.intAttr(l, a.name); ok {
				note := ""
				if n > 64<<10 {
					n, note = 64<<10, "reduced to 64KiB, the maximum that workers accept"
				}
				w.b.Set(d, "traffic.limits.header_bytes", result.Size(int64(n)))
				w.b.Note(d, result.Converted, "traffic.limits.header_bytes", note)
			}
		case "disallowed-methods":
			w.b.Doc.List("traffic.disallowed_methods", w.disallowedMethods(), d.Where())
			w.b.Note(d, result.Converted, "traffic.disallowed_methods", "")
		case "allow-encoded-slash":
			w.b.Note(d, result.Converted, "traffic.path.encoded_slash", "%2F is forwarded unchanged")
		case "redirect-socket":
			w.b.Note(d, result.Needless, "", "applications send their own redirects; redirect_to_https redirects a whole listener")
		case "secure", "allow-unescaped-characters-in-url":
			if value == "true" {
				w.b.Note(d, result.Manual, "", "quorate has no such listener setting")
				continue
			}
			w.b.Note(d, result.Needless, "", "")
		case "max-parameters", "max-cookies", "tcp-backlog", "tcp-keep-alive", "decode-url", "url-charset", "worker", "buffer-pool",
			"record-request-start-time", "send-buffer", "receive-buffer", "rfc6265-cookie-validation", "resolve-peer-address", "always-set-keep-alive",
			"max-buffered-request-size", "buffer-pipelined-data", "allow-equals-in-cookie-value", "require-host-http11",
			"ssl-session-cache-size", "ssl-session-timeout", "enabled":
			w.b.Note(d, result.Needless, "", "")
		default:
			if strings.HasPrefix(a.name, "http2-") {
				w.b.Note(d, result.Needless, "", "")
				continue
			}
			w.copyAttribute(l, a.name)
		}
	}
	if !secure && l.get("enable-http2") == "true" {
		protocols = []string{"http/1.1", "h2"}
	}
	if secure && l.get("enable-http2") == "false" {
		protocols = []string{"http/1.1"}
	}
	d := w.directiveFor(l, "socket-binding")
	b, err := w.findSocketBinding(l.get("socket-binding"))
	if err != nil {
		w.b.Note(d, result.Manual, "traffic.listeners", err.Error())
		return
	}
	if secure && tls == nil {
		w.b.Note(d, result.Manual, "traffic.listeners", "the listener was omitted: add it manually, with its keystore and any client CAs")
		return
	}
	w.hasTrafficListener = true
	w.b.Doc.Set("traffic.path.encoded_slash", "keep", "Undertow forwards %2F unchanged")
	w.b.Doc.Add("traffic.listeners", result.Object("address", net.JoinHostPort(b.host, strconv.Itoa(b.port)), "protocols", protocols, "tls", tls), d.Where())
}
