package config

import (
	"net/url"
	"strings"
)

func (l *loader) checkTracing() {
	const key = "tracing.endpoint"
	t := l.cfg.Tracing
	if t.Endpoint == "" {
		return
	}
	u, err := url.Parse(t.Endpoint)
	switch {
	case strings.ContainsAny(t.Endpoint, "@?#"): // the value is not quoted, because errors are logged
		at, _ := l.cfg.sourceOf(key)
		l.fail(at, key, "(hidden)", "must not contain credentials, a query or a fragment", "put credentials into tracing.headers_file")
	case err != nil || !hasHTTPScheme(u) || u.Hostname() == "":
		l.addError(key, "must be an http or https URL", "for example http://collector.example:4318")
	case strings.HasSuffix(strings.TrimSuffix(u.Path, "/"), "/v1/traces"):
		l.addError(key, "must be the base URL", "remove /v1/traces, which quorate appends")
	case u.Port() == "4317":
		l.warn(key, "port 4317 usually serves OTLP over gRPC, but quorate uses OTLP/HTTP, usually on port 4318")
	case t.CAFile != "" && u.Scheme == "http":
		l.warn("tracing.ca_file", "has no effect, because tracing.endpoint does not use https")
	}
}
