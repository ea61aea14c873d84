package config

// A listenerKey is a key that only listeners of one protocol can have.
type listenerKey struct {
	name   string
	isSet  bool
	advice string
}

// checkListenerProtocol refuses the keys of a traffic listener that its protocol would ignore.
func (l *loader) checkListenerProtocol(path string, x TrafficListener) {
	if !x.IsTCP() {
		l.rejectListenerKeys(path, "requires balancer, which makes the listener forward TCP", []listenerKey{
			{"send_proxy_protocol", x.SendProxyProtocol != "", "HTTP workers get the client's address in X-Forwarded-For"},
			{"allowed_cidrs", x.AllowedCIDRs.Given, "for HTTP, write a rule with allow_clients"},
			{"idle_timeout", x.IdleTimeout != 0, "for HTTP, set traffic.timeouts.idle"},
		})
		return
	}
	const advice = "remove this key, or remove balancer to serve HTTP"
	l.rejectListenerKeys(path, "does not apply to a listener with balancer, which forwards TCP", []listenerKey{
		{"protocols", x.Protocols.Given, advice},
		{"redirect_to_https", x.RedirectToHTTPS, advice},
		{"rules_port", x.RulesPort.Given, advice},
		{"tls.client_cert_headers", x.TLS != nil && x.TLS.ClientCertHeaders != "none", advice},
	})
	if x.TLS != nil && x.TLS.ClientAuth == "request" {
		l.addError(path+".tls.client_auth", "must be none or require on a listener with balancer", "a TCP worker cannot learn whether the client had a certificate")
	}
	if x.AllowedCIDRs.Given && len(x.AllowedCIDRs.Value) == 0 && !l.hasError(path+".allowed_cidrs") {
		l.addError(path+".allowed_cidrs", "must list at least one network", "omit the setting to admit all clients")
	}
}

func (l *loader) rejectListenerKeys(path, rule string, keys []listenerKey) {
	for _, key := range keys {
		if key.isSet && !l.hasError(path+"."+key.name) {
			l.addError(path+"."+key.name, rule, key.advice)
		}
	}
}
