package proxy_test

import (
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// Package history imports package proxy, so only an external test file can import it.
func init() {
	proxy.ExplainForTest = func(p *proxy.Proxy, q api.WhyRequest) api.Why {
		return history.Explain(p.Table(), 1, time.Now(), q, p.Settings(), func(*route.Candidate) {})
	}
}
