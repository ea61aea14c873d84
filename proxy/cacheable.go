package proxy

import (
	"net/http"
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// isCacheable reports whether a shared cache may reuse a response, which was parsed from b, for other
// requests (RFC 9111, sections 3 and 4.2). A 304 response updates the headers of a stored one.
func isCacheable(r *http1.Response, b []byte) bool {
	hasLifetime := r.Status == http.StatusNotModified
	for i := range r.Fields {
		name := bytesconv.UnsafeString(r.Fields[i].Name.Of(b))
		if strings.EqualFold(name, "Expires") || strings.EqualFold(name, "Last-Modified") {
			hasLifetime = true
		}
		if !strings.EqualFold(name, "Cache-Control") {
			continue
		}
		for directive := range strings.SplitSeq(bytesconv.UnsafeString(r.Fields[i].Value.Of(b)), ",") {
			directive = strings.TrimSpace(directive)
			key, seconds, _ := strings.Cut(directive, "=")
			switch {
			case strings.EqualFold(directive, "private"), strings.EqualFold(directive, "no-store"), strings.EqualFold(directive, "no-cache"):
				return false
			case strings.EqualFold(key, "public"):
				hasLifetime = true
			case strings.EqualFold(key, "max-age"), strings.EqualFold(key, "s-maxage"):
				hasLifetime = hasLifetime || seconds != "0"
			}
		}
	}
	return hasLifetime
}
