package route

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
)

// maxExpandedBytes is the maximum length of a rewritten request target or an expanded redirect
// target.
const maxExpandedBytes = 32 << 10

// compileTemplates parses the rule's templates and percent-encodes their literal text.
func (p *rulePatterns) compileTemplates(r *fsm.Rule) (err error) {
	if r.Action == "redirect" && p.capturing != nil && strings.Contains(r.To, "$") {
		p.redirect = new(ruletext.Redirect)
		if *p.redirect, err = p.capturing.ParseRedirect(r.To); err != nil {
			return err
		}
	}
	if p.rewritePath, err = p.capturing.ParsePath(r.RewritePath); err != nil {
		return err
	}
	for i := range p.rewritePath {
		if part := &p.rewritePath[i]; part.Source == ruletext.Literal {
			part.Text = (&url.URL{Path: part.Text}).EscapedPath()
		}
	}
	if r.RewriteQuery != nil {
		p.rewriteQuery, err = p.capturing.ParseTemplate(*r.RewriteQuery)
	}
	return err
}

// rewrite applies rewrite_path and rewrite_query to f.Path. The result is parsed like a client's
// target, and the access keys of the rules that match it apply to the request as well.
func (m *Matched) rewrite(f *Request) {
	pathRule, queryRule := m.ruleForKey[keyReplacePrefix], m.ruleForKey[keyRewriteQuery]
	b := m.path
	if pathRule != nil && pathRule.RewritePath != "" {
		e := expansion{rule: pathRule, request: f}
		b = append(e.appendPath(b, pathRule.rewritePath), f.Path.trailingParams()...)
	} else {
		b, pathRule = append(b, f.Path.Sent()...), nil
	}
	if queryRule != nil {
		e := expansion{rule: queryRule, request: f}
		b = e.appendQuery(append(b, '?'), len(b), queryRule.rewriteQuery)
	} else {
		b = append(b, f.Path.Query()...)
	}
	var p Path
	why := BadTarget
	if len(b) <= maxExpandedBytes {
		// Dot segments are rejected regardless of traffic.path, because a capture must not leave
		// the directory that the template names. A %2F can only be one that the client was allowed
		// to send. Empty segments are kept only if the client's path has them.
		m.path, why = p.Parse(bytesconv.UnsafeString(b), PathOptions{EncodedSlash: SlashKeep, MergeSlashes: f.Path.Collapsed == "", keepBackslash: f.Path.hasBackslash}, b)
	}
	if why == None {
		f.Path = p
	}
	if why != None || !m.guardPath(f, &p) {
		m.badRewrite = cmp.Or(pathRule, queryRule)
	}
}

// expandRedirect returns the rule's `to` with its captures and variables expanded, and reports
// whether the result is valid.
func (r *rule) expandRedirect(f *Request) (string, bool) {
	if r.redirect == nil {
		return r.To, true
	}
	e := expansion{rule: r, request: f}
	b, ok := e.appendOrigin(nil, r.redirect.Origin)
	if path := r.redirect.Path; len(path) > 0 {
		start := len(b)
		b = e.appendPath(b, path)
		if !r.KeepPath && slices.ContainsFunc(path, func(p ruletext.Part) bool { return p.Source == ruletext.FromPath }) {
			b = append(b, f.Path.trailingParams()...)
		}
		_, why := ParsePath(bytesconv.UnsafeString(b[start:]), PathOptions{EncodedSlash: SlashKeep, keepBackslash: f.Path.hasBackslash})
		ok = ok && why == None
	}
	if r.KeepPath && r.redirect.Suffix.Sample() == "?" {
		b = append(b, '?') // makes keep_path drop the request's query
	} else {
		b = e.appendQuery(b, len(b), r.redirect.Suffix)
	}
	return string(b), ok && len(b) <= maxExpandedBytes
}

// trailingParams returns the parameters of the last segment, such as ";jsessionid=1", or "".
func (p *Path) trailingParams() string {
	last := p.Sent()[strings.LastIndexByte(p.Sent(), '/'):]
	if at := strings.IndexByte(last, ';'); at >= 0 {
		return last[at:]
	}
	return ""
}

// An expansion expands the templates of a rule for a request that the rule matches.
type expansion struct {
	*rule
	request *Request

	// The most recently used pattern, its input, and the bounds of its groups in that input.
	pattern int
	input   string
	groups  []int
}

// capture returns the input of a capture's pattern and the bounds of the capture. If the subject of
// a condition is repeated, the input is the first value that matches.
func (e *expansion) capture(p ruletext.Part) (input string, start, end int) {
	if e.groups == nil || e.pattern != p.Pattern {
		e.pattern, e.groups = p.Pattern, nil
		try := func(value string) {
			if e.groups == nil {
				e.input, e.groups = value, e.capturing[p.Pattern].Pattern.FindStringSubmatchIndex(value)
			}
		}
		if p.Pattern == 0 {
			try(e.request.Path.Match)
		} else {
			e.conditions[p.Pattern-1].eachValue(e.request, e.request.Path.Match, try)
		}
	}
	if e.groups == nil || e.groups[2*p.Group] < 0 {
		return "", 0, 0
	}
	return e.input, e.groups[2*p.Group], e.groups[2*p.Group+1]
}

// value returns the text that a part stands for, without escaping it.
func (e *expansion) value(p ruletext.Part) string {
	switch f := e.request; {
	case p.Capture:
		input, start, end := e.capture(p)
		return input[start:end]
	case p.Source == ruletext.FromHost:
		return f.publicHost()
	case p.Source == ruletext.FromQuery:
		return f.Path.rawQuery()
	case p.Source == ruletext.FromScheme && f.HTTPS:
		return "https"
	case p.Source == ruletext.FromScheme:
		return "http"
	}
	return p.Text
}

// publicHost returns the value of $host.
func (f *Request) publicHost() string {
	host := cmp.Or(f.PublicHost, f.host)
	if at := strings.LastIndexByte(host, ':'); f.PublicHost != "" && at > strings.LastIndexByte(host, ']') {
		return host[:at]
	}
	return host
}

const (
	unreservedChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"
	safeInPath      = unreservedChars + "/!$&'()*+,=:@"
	safeInQuery     = unreservedChars + "/"
)

// appendOrigin appends the scheme and authority of a redirect target. It reports whether there is a
// host, and whether every value consists of the characters of a host name.
func (e *expansion) appendOrigin(b []byte, t ruletext.Template) (_ []byte, ok bool) {
	for _, p := range t {
		value, allowed := e.value(p), unreservedChars
		if !p.Capture && strings.HasPrefix(value, "[") {
			allowed += "[]:" // $host is an IPv6 address
		}
		if p.Source != ruletext.Literal && strings.Trim(value, allowed) != "" {
			return b, false
		}
		b = append(b, value...)
	}
	return b, !strings.HasSuffix(bytesconv.UnsafeString(b), "/")
}

// appendPath appends an expanded path. The path starts with exactly one slash, because a Location
// that starts with "//" refers to another host.
func (e *expansion) appendPath(b []byte, t ruletext.Template) []byte {
	b = append(b, '/')
	start := len(b)
	for _, p := range t {
		switch p.Source {
		case ruletext.Literal:
			b = append(b, p.Text...)
		case ruletext.FromPath:
			_, from, to := e.capture(p)
			b = e.request.Path.appendEncoded(b, from, to)
		case ruletext.FromQuery:
			b = appendEscapedExcept(b, decodeQuery(e.value(p)), safeInPath)
		default:
			b = appendEscapedExcept(b, e.value(p), safeInPath)
		}
	}
	rest := bytesconv.UnsafeString(b[start:])
	return slices.Delete(b, start, len(b)-len(strings.TrimLeft(rest, "/")))
}

// appendQuery appends an expanded query to b, in which b[start] is or will be its "?". It removes
// the separators that an empty value leaves at either end, as in "?a=1&$query".
func (e *expansion) appendQuery(b []byte, start int, t ruletext.Template) []byte {
	for _, p := range t {
		if p.Source == ruletext.Literal || p.Source == ruletext.FromQuery {
			b = append(b, e.value(p)...)
		} else {
			b = appendEscapedExcept(b, e.value(p), safeInQuery)
		}
	}
	query, fragment, hasFragment := strings.Cut(bytesconv.UnsafeString(b[start:]), "#")
	b = b[:start] // the appends below only move bytes towards the start
	if query = strings.Trim(strings.TrimPrefix(query, "?"), "&"); query != "" {
		b = append(append(b, '?'), query...)
	}
	if hasFragment {
		b = append(append(b, '#'), fragment...)
	}
	return b
}

// appendEncoded appends p.Match[start:end] in the client's own encoding, so that a capture is
// neither decoded nor encoded a second time. It includes the parameters of the segments that end
// inside the capture.
func (p *Path) appendEncoded(b []byte, start, end int) []byte {
	for sent, at := p.Sent(), 0; sent != "" && at < end; {
		encoded, decoded := 1, 1 // the lengths of the next unit in Sent and in Match
		switch {
		case sent[0] == ';':
			if encoded, decoded = strings.IndexByte(sent, '/'), 0; encoded < 0 {
				return b
			}
		case sent[0] == '%' && sent[1] == '2' && unhex(sent[2]) == 15:
			encoded, decoded = 3, 3 // SlashKeep leaves %2F in Match
		case sent[0] == '%':
			encoded = 3
		}
		switch {
		case decoded == 0 && at == start: // the parameters belong to the segment before the capture
		case at >= start && at+decoded <= end:
			b = append(b, sent[:encoded]...)
		case at+decoded > start: // the capture has only part of a %2F
			b = appendEscapedExcept(b, p.Match[max(at, start):min(at+decoded, end)], safeInPath)
		}
		sent, at = sent[encoded:], at+decoded
	}
	return b
}

// appendEscapedExcept appends s and percent-encodes every byte that is not in safe.
func appendEscapedExcept(b []byte, s, safe string) []byte {
	const hex = "0123456789ABCDEF"
	for i := range len(s) {
		if c := s[i]; strings.IndexByte(safe, c) >= 0 {
			b = append(b, c)
		} else {
			b = append(b, '%', hex[c>>4], hex[c&15])
		}
	}
	return b
}
