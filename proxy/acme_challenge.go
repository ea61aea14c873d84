package proxy

import "strings"

const (
	acmeChallengePath = "/.well-known/acme-challenge/" // RFC 8555, section 8.3
	acmeTLSProtocol   = "acme-tls/1"                   // RFC 8737
)

// handleACMEChallenge responds to the request for a pending HTTP-01 challenge, and reports whether
// it did. Requests for other tokens are routed as usual, because workers can have their own ACME
// clients.
func (p *Proxy) handleACMEChallenge(x *exchange, path string) bool {
	token, ok := strings.CutPrefix(path, acmeChallengePath)
	if !ok || p.cfg.KeyAuthorization == nil || x.req.method != "GET" && x.req.method != "HEAD" {
		return false
	}
	response := p.cfg.KeyAuthorization(token)
	if response == "" {
		return false
	}
	x.body.init()
	x.writePlainText(200, response, false)
	return true
}
