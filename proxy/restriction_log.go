package proxy

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
)

// A restriction is a case in which a setting makes quorate refuse a request or drop part of it. The
// code that does so calls exchange.reportRestriction, which feeds the log, the history and
// `quorate why`. Unrestricted requests never reach this file.
type restriction uint8

const (
	unrestricted restriction = iota
	restrictMethod
	restrictEncodedSlash
	restrictRuleSlash
	restrictAmbiguousSlash
	restrictBackslash
	restrictAmbiguousBackslash
	restrictDotSegment
	restrictEmptySegment
	restrictUpgrade
	restrictRuleUpgrade
	restrictConnector
	restrictUnderscore
	restrictUntrusted
	restrictClientCert
	restrictRequestLine
	restrictHeaderBytes
	restrictHeaderCount
	restrictBodyBytes
	restrictRuleBodyBytes
	restrictRule
	restrictManagement
	restrictConnections
	restrictClientConnections
	restrictRate
	restrictLogin
	restrictIdentity
	restrictProtocol
	restrictProxyHeader
	restrictHeaderTime
	restrictBodyTime
	restrictPacket
	restrictPool
	restrictResponseTime
	restrictRequestTime
	restrictResponseHeader
	restrictionCount
)

// restrictions maps each restriction to its configuration key and its effect.
var restrictions = [restrictionCount]struct{ setting, effect string }{
	restrictMethod:             {"traffic.disallowed_methods", "the request is refused because its method is disallowed"},
	restrictEncodedSlash:       {"traffic.path.encoded_slash", "the request is refused because its path contains %2F; to allow it, change this setting to keep or decode"},
	restrictRuleSlash:          {"shared.rules[].encoded_slash", "the request is refused because its path contains %2F"},
	restrictAmbiguousSlash:     {"shared.rules[].encoded_slash", "the request is refused because its path would match other rules if %2F were decoded"},
	restrictBackslash:          {"shared.rules[].encoded_backslash", "the request is refused because its path contains a backslash; to allow %5C, change this setting to keep"},
	restrictAmbiguousBackslash: {"shared.rules[].encoded_backslash", "the request is refused because a slash in place of %5C would give a dot segment, or match other rules or another application"},
	restrictDotSegment:         {"traffic.path.dot_segments", "the request is refused because its path has a . or .. segment; decode resolves it"},
	restrictEmptySegment:       {"traffic.path.merge_slashes", "the request is refused because // makes its path ambiguous; to merge the slashes, change this setting to true"},
	restrictUpgrade:            {"upstream.upgrade.protocols", "the connection is not upgraded because this setting does not list the requested protocol"},
	restrictRuleUpgrade:        {"shared.rules[].upgrade_protocols", "the connection is not upgraded because the matching rule does not list the requested protocol"},
	restrictConnector:          {"upstream.upgrade.connectors", "the connection is not upgraded because the worker uses AJP and has no HTTP connector listed"},
	restrictUnderscore:         {"traffic.underscores_in_headers", "a header is dropped because its name contains an underscore; to forward it, change this setting to true"},
	restrictUntrusted:          {"traffic.trusted_proxies", "a forwarding header is dropped because its sender is not a trusted proxy"},
	restrictClientCert:         {"traffic.trust_client_cert_headers", "a client certificate header is dropped; it is forwarded only from a trusted proxy, and only if this setting is true"},
	restrictRequestLine:        {"traffic.limits.request_line_bytes", "the request is refused because its request line is too long"},
	restrictHeaderBytes:        {"traffic.limits.header_bytes", "the request is refused because its headers or trailers are too large"},
	restrictHeaderCount:        {"traffic.limits.headers", "the request is refused because it has too many headers"},
	restrictBodyBytes:          {"traffic.limits.body_bytes", "the request is refused because its body is too large"},
	restrictRuleBodyBytes:      {"shared.rules[].body_bytes", "the request is refused because its body is too large"},
	restrictRule:               {"shared.rules", "the request is refused by a rule"},
	restrictManagement:         {"shared.rules[].allow_clients", "the request is refused because it is for a page of the server itself; to open it, add a rule with this path_prefix and this setting"},
	restrictConnections:        {"traffic.limits.connections", "the connection is refused because too many are open"},
	restrictClientConnections:  {"traffic.limits.connections_per_client", "the connection is refused because its client has too many open"},
	restrictRate:               {"shared.rules[].rate_limit", "the request is refused because its client has sent too many"},
	restrictLogin:              {"shared.rules[].auth", "the request is refused because its credentials are wrong or its user is not allowed"},
	restrictIdentity:           {"shared.rules[].auth", "a header is dropped because only authentication or $client_subject can set it"},
	restrictProtocol:           {"traffic.listeners[].protocols", "the request is refused because the listener accepts only HTTP/2"},
	restrictProxyHeader:        {"traffic.listeners[].proxy_protocol", "the connection is refused because it starts with a PROXY header; to accept it, change this setting to true"},
	restrictHeaderTime:         {"traffic.timeouts.header", "the request is refused because its headers arrived too slowly"},
	restrictBodyTime:           {"traffic.timeouts.body", "the request is refused because its body stalled, or was slower than traffic.body_min_rate"},
	restrictPacket:             {"upstream.ajp.max_packet_bytes", "the request is refused because its headers do not fit into one AJP packet"},
	restrictPool:               {"upstream.pool.max_connections", "the request is refused because all connections to the worker are in use"},
	restrictResponseTime:       {"upstream.response_timeout", "the request is aborted because the worker sent nothing in time; a rule's response_timeout takes precedence"},
	restrictRequestTime:        {"upstream.max_request_time", "the request is aborted because it took too long"},
	restrictResponseHeader:     {"upstream.http.max_response_header_bytes", "the worker's response is dropped because its headers are too large"},
}

// Restriction describes how a setting affects a request.
type Restriction struct {
	Setting string // the configuration key
	Effect  string
	Value   string // the method, protocol, header name, worker or rule concerned; "" if there is none
}

func (r Restriction) String() string {
	if r.Value == "" {
		return r.Setting + ": " + r.Effect
	}
	return r.Setting + " (" + r.Value + "): " + r.Effect
}

// reportRestriction reports that r applies to the request. value can alias the request buffer.
func (x *exchange) reportRestriction(r restriction, value string) {
	const longestValue = 64
	if r == unrestricted {
		return
	}
	x.recordRefusal(r, value)
	p := x.p
	shortened := value[:min(len(value), longestValue)]
	is := Restriction{restrictions[r].setting, restrictions[r].effect, shortened}
	if p.restrictions.inspect != nil {
		p.restrictions.inspect(r, is)
	} else if p.restrictions.logged[r].admit(is.Value, time.Now()) {
		p.log.Info("request restricted by a setting", "setting", is.Setting, "effect", is.Effect, "value", strings.Clone(is.Value),
			"client", strings.Clone(x.origin.Address), "request", strings.Clone(x.req.id))
	}
}

// recordRefusal keeps a restriction that ends the request, and its rule, for countDisruption.
// The rule can stay in the buffers, because a refused request is never parked.
func (x *exchange) recordRefusal(r restriction, value string) {
	switch r {
	case restrictUpgrade, restrictRuleUpgrade, restrictConnector, restrictUnderscore, restrictUntrusted, restrictClientCert, restrictIdentity:
		return // the request continues
	case restrictRuleBodyBytes:
		value = x.matched.BodyBytesRule()
	}
	x.result.refusedBy = r
	if r.namesRule() {
		x.acquireBuffers()
		x.buffers.record.refusingRule = value
	}
}

// namesRule reports whether recordRefusal knows the rule behind r.
func (r restriction) namesRule() bool {
	return r == restrictRule || r == restrictRate || r == restrictLogin || r == restrictRuleBodyBytes
}

// restrictionReports holds the destinations to which a Proxy reports restrictions.
type restrictionReports struct {
	logged  [restrictionCount]logLimiter
	inspect func(restriction, Restriction) // if not nil, receives the restrictions instead of the log
}

// logLimiter allows each value to be logged once a minute. It also limits the number of distinct
// values per minute, because they come from clients and could flood the log.
type logLimiter struct{ window atomic.Pointer[logWindow] }

type logWindow struct {
	end    time.Time
	values []string
}

const valuesPerMinute = 5

// admit reports whether value should be logged. It neither allocates nor writes shared memory when
// it returns false.
func (l *logLimiter) admit(value string, now time.Time) bool {
	for {
		old := l.window.Load()
		end, values := now.Add(time.Minute), []string(nil)
		if old != nil && now.Before(old.end) {
			if len(old.values) >= valuesPerMinute || slices.Contains(old.values, value) {
				return false
			}
			end, values = old.end, old.values
		}
		if l.window.CompareAndSwap(old, &logWindow{end, append(slices.Clip(values), strings.Clone(value))}) {
			return true
		}
	}
}

// recordCause records why a request failed, and reports the restriction behind that, if any. The
// status is that of restrictionOfCause.
func (x *exchange) recordCause(cause error, status int) {
	if cause != nil {
		x.result.cause = cause
		x.reportRestriction(x.restrictionOfCause(status), "")
	}
}

// restrictionOfCause returns the restriction that caused the error x.result.cause. The status argument is
// the status of quorate's own error response, or 0 if it sends none.
func (x *exchange) restrictionOfCause(status int) restriction {
	switch x.result.cause {
	case errManyFields:
		return restrictHeaderCount
	case errTrailers:
		return restrictHeaderBytes
	case errBodyTooLarge:
		if x.body.hasRuleLimit {
			return restrictRuleBodyBytes
		}
		return restrictBodyBytes
	case errTooManyConns:
		return restrictConnections
	case errTooManyClientConns:
		return restrictClientConnections
	case errOnlyHTTP2:
		return restrictProtocol
	case errHeaderTimeout:
		return restrictHeaderTime
	case errBodyTimeout:
		return restrictBodyTime
	case errResponseTimeout:
		return restrictResponseTime
	case errRequestTimeout:
		return restrictRequestTime
	case errResponseHeadersTooLarge:
		return restrictResponseHeader
	}
	if limit, ok := x.result.cause.(protocolLimitError); ok && limit.status != 400 {
		return restrictPacket
	}
	if errors.Is(x.result.cause, pool.ErrFull) {
		return restrictPool
	}
	switch bad, ok := errors.AsType[*http1.Error](x.result.cause); {
	case !ok:
	case bad.IsProxyHeader():
		return restrictProxyHeader
	case status == 414:
		return restrictRequestLine
	case status == 431:
		return restrictHeaderBytes
	case bad.Status == 414 || bad.Status == 431: // the oversized headers are the worker's, not the client's
		return restrictResponseHeader
	}
	return unrestricted
}

// reportRefusedPath reports a refused path, if a setting could allow it.
func (x *exchange) reportRefusedPath(why route.Reason) {
	switch {
	case why == route.SlashEscaped:
		x.reportRestriction(restrictEncodedSlash, "")
	case why == route.SlashRejected:
		x.reportRestriction(restrictRuleSlash, "")
	case why == route.SlashAmbiguous:
		x.reportRestriction(restrictAmbiguousSlash, "")
	case why == route.Backslash:
		x.reportRestriction(restrictBackslash, "")
	case why == route.BackslashAmbiguous:
		x.reportRestriction(restrictAmbiguousBackslash, "")
	case why == route.DotSegment && !x.p.cfg.Path.ResolveDots:
		x.reportRestriction(restrictDotSegment, "")
	case why == route.EmptySegment:
		x.reportRestriction(restrictEmptySegment, "")
	}
}

// reportDroppedHeader reports that the request header f is dropped because of r.
func (x *exchange) reportDroppedHeader(r restriction, f *http1.Field) {
	x.reportRestriction(r, x.req.text(f.Name))
}

// fromTrustedProxy reports whether the sender of a forwarding header is trusted. If not, the header is dropped.
func (x *exchange) fromTrustedProxy(f *http1.Field) bool {
	if !x.peer.Trusted {
		x.reportDroppedHeader(restrictUntrusted, f)
	}
	return x.peer.Trusted
}
