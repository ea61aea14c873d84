package auth

import (
	"maps"
	"net/http"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route"
)

// setServiceHeaders applies the rule's auth.request_headers to the request that asks its service about uri.
// The client's headers with these names are removed even if a value is empty, so that none can be forged.
func (r *Request) setServiceHeaders(h http.Header, rule *route.Auth, uri string) {
	if len(rule.ServiceHeaders) == 0 {
		return
	}
	maps.DeleteFunc(h, func(name string, _ []string) bool { return rule.ServiceHeaders.Drops(name) })
	v := r.Values
	v.Source = serviceValues{v.Source, uri}
	for _, header := range rule.ServiceHeaders {
		if value := rule.ServiceHeaders.Value(header.Name, &v); value != "" {
			h.Set(header.Name, strings.Clone(value))
		}
	}
}

// serviceValues gives $request_uri the value of X-Forwarded-Uri. With the client's own spelling, /%61dmin
// would bypass the service's policy for /admin.
type serviceValues struct {
	ruletext.ValueSource
	uri string
}

func (s serviceValues) ReferenceValue(p *ruletext.Part) string {
	if p.Source == ruletext.FromTarget {
		return s.uri
	}
	return s.ValueSource.ReferenceValue(p)
}
