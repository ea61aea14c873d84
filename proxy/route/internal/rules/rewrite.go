package rules

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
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
	if r.Action == "respond" {
		p.fixed, err = newFixedResponse(r, p.capturing)
		if err != nil {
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
	pathRule := m.ruleForKey[keyReplacePrefix]
	queryRule := m.ruleForKey[keyRewriteQuery]
	b := m.path
	if pathRule != nil && pathRule.RewritePath != "" {
		e := expansion{Rule: pathRule, request: f}
		b = e.appendPath(b, pathRule.rewritePath)
		b = append(b, f.Path.TrailingParams()...)
	} else {
		b = append(b, f.Path.Sent()...)
		pathRule = nil
	}
	if queryRule != nil {
		e := expansion{Rule: queryRule, request: f}
		pathEnd := len(b)
		b = append(b, '?')
		b = e.appendQuery(b, pathEnd, queryRule.rewriteQuery)
	} else {
		b = append(b, f.Path.Query()...)
	}
	var p urlpath.Path
	why := reason.BadTarget
	if len(b) <= maxExpandedBytes {
		// Dot segments are rejected regardless of traffic.path, because a capture must not leave
		// the directory that the template names. A %2F can only be one that the client was allowed
		// to send. Empty segments are kept only if the client's path has them.
		o := f.Path.DerivedOptions(urlpath.SlashKeep)
		o.MergeSlashes = f.Path.Collapsed == ""
		m.path, why = p.Parse(bytesconv.UnsafeString(b), o, b)
	}
	if why == reason.None {
		f.Path = p
	}
	if why != reason.None || !m.GuardPath(f, &p) {
		m.badRewrite = cmp.Or(pathRule, queryRule)
	}
}

// expandRedirect returns the rule's `to` with its captures and variables expanded, and reports
// whether the result is valid.
func (r *Rule) expandRedirect(f *Request) (string, bool) {
	if r.redirect == nil {
		return r.To, true
	}
	e := expansion{Rule: r, request: f}
	b, ok := e.appendOrigin(nil, r.redirect.Origin)
	if path := r.redirect.Path; len(path) > 0 {
		start := len(b)
		b = e.appendPath(b, path)
		if !r.KeepPath && slices.ContainsFunc(path, func(p ruletext.Part) bool { return p.Source == ruletext.FromPath }) {
			b = append(b, f.Path.TrailingParams()...)
		}
		_, why := urlpath.Parse(bytesconv.UnsafeString(b[start:]), f.Path.DerivedOptions(urlpath.SlashKeep))
		ok = ok && why == reason.None
	}
	if r.KeepPath && r.redirect.Suffix.Sample() == "?" {
		b = append(b, '?') // makes keep_path drop the request's query
	} else {
		b = e.appendQuery(b, len(b), r.redirect.Suffix)
	}
	return string(b), ok && len(b) <= maxExpandedBytes
}

// An expansion expands the templates of a rule for a request that the rule matches.
type expansion struct {
	*Rule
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
		e.pattern = p.Pattern
		e.groups = nil
		try := func(value string) {
			if e.groups == nil {
				e.input = value
				e.groups = e.capturing[p.Pattern].Pattern.FindStringSubmatchIndex(value)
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
		return f.Path.RawQuery()
	case p.Source == ruletext.FromTarget:
		return f.Path.Target
	case p.Source == ruletext.FromScheme && f.HTTPS:
		return "https"
	case p.Source == ruletext.FromScheme:
		return "http"
	}
	return p.Text
}

// publicHost returns the value of $host.
func (f *Request) publicHost() string {
	host := cmp.Or(f.PublicHost, f.Host)
	if at := strings.LastIndexByte(host, ':'); f.PublicHost != "" && at > strings.LastIndexByte(host, ']') {
		return host[:at]
	}
	return host
}

// appendOrigin appends the scheme and authority of a redirect target. It reports whether there is a
// host, and whether every value consists of the characters of a host name.
func (e *expansion) appendOrigin(b []byte, t ruletext.Template) (_ []byte, ok bool) {
	for _, p := range t {
		value, allowed := e.value(p), urlpath.UnreservedChars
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
			b = e.request.Path.AppendEncoded(b, from, to)
		case ruletext.FromQuery:
			b = urlpath.AppendEscapedExcept(b, urlpath.DecodeQuery(e.value(p)), urlpath.SafeInPath)
		default:
			b = urlpath.AppendEscapedExcept(b, e.value(p), urlpath.SafeInPath)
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
			b = urlpath.AppendEscapedExcept(b, e.value(p), urlpath.SafeInQuery)
		}
	}
	query, fragment, hasFragment := strings.Cut(bytesconv.UnsafeString(b[start:]), "#")
	b = b[:start] // the appends below only move bytes towards the start
	if query = strings.Trim(strings.TrimPrefix(query, "?"), "&"); query != "" {
		b = append(b, '?')
		b = append(b, query...)
	}
	if hasFragment {
		b = append(b, '#')
		b = append(b, fragment...)
	}
	return b
}
