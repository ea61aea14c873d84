package proxy

import (
	"strings"

	"github.com/quorate/quorate/proxy/internal/local"
)

const (
	acmeChallengePath = "/.well-known/acme-challenge/" // RFC 8555, section 8.3
	acmeTLSProtocol   = "acme-tls/1"                   // RFC 8737
)

// checkACMEChallenge responds to the request for a pending HTTP-01 challenge. Requests for other
// tokens are routed as usual, because workers can have their own ACME clients.
func checkACMEChallenge(x *exchange) *local.Response {
	lookUp := x.p.cfg.KeyAuthorization
	if !strings.HasPrefix(x.req.target(), acmeChallengePath) || lookUp == nil {
		return nil
	}
	if x.req.method != "GET" && x.req.method != "HEAD" {
		return nil
	}
	if response := lookUp(x.req.path()[len(acmeChallengePath):]); response != "" {
		return local.Text(200, response)
	}
	return nil
}
