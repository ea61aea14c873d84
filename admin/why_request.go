package admin

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// WhyRequest describes the request that GET /api/v1/why explains.
type WhyRequest = Question

// Question is the released name of [WhyRequest], which new code should use.
type Question struct {
	Host    string
	Path    string // request target, including the query
	Cookies []string
	Headers []string // additional header lines of the form NAME: VALUE
	At      string   // index or time; empty means now

	// Rules can also match on the following fields.
	Method      string     // defaults to GET
	Client      netip.Addr // defaults to loopback
	Scheme      string     // http or https; defaults to https
	Port        int        // listener port; defaults to the port in Host, or else the scheme's default port
	Certificate bool       // the client presents a valid certificate
}

// ReadQuestion parses the query parameters of GET /api/v1/why. Errors are of type
// InvalidRequestError.
func ReadQuestion(v url.Values) (WhyRequest, error) {
	q := WhyRequest{Host: v.Get("host"), Path: v.Get("path"), Cookies: v["cookie"], Headers: v["header"], At: v.Get("at"), Method: v.Get("method"),
		Scheme: v.Get("scheme"), Certificate: boolOr(v, "certificate", false)}
	if text := v.Get("url"); text != "" {
		scheme, host, path, ok := SplitURL(text)
		if !ok {
			return q, InvalidRequestError{"url", errors.New("must be http://HOST/PATH, HOST/PATH or /PATH")}
		}
		q.Host, q.Path, q.Scheme = host, path, cmp.Or(q.Scheme, scheme)
	}
	for _, line := range q.Headers {
		if err := CheckHeader(line); err != nil {
			return q, InvalidRequestError{"header", err}
		}
	}
	if q.Scheme != "" && q.Scheme != "http" && q.Scheme != "https" {
		return q, InvalidRequestError{"scheme", errors.New("must be http or https")}
	}
	if s := v.Get("client"); s != "" {
		a, err := netip.ParseAddr(s)
		if err != nil {
			return q, InvalidRequestError{"client", errors.New("must be an IP address")}
		}
		q.Client = a.Unmap()
	}
	if s := v.Get("port"); s != "" {
		n, err := strconv.ParseUint(s, 10, 16)
		if err != nil {
			return q, InvalidRequestError{"port", errors.New("must be a port number")}
		}
		q.Port = int(n)
	}
	return q, nil
}

// CheckHeader validates an element of WhyRequest.Headers.
func CheckHeader(line string) error {
	switch name, _, ok := strings.Cut(line, ":"); {
	case !ok || name == "" || strings.ContainsAny(name, " \t") || strings.ContainsAny(line, "\r\n"):
		return errors.New("must be NAME: VALUE on one line")
	case strings.EqualFold(name, "Host"):
		return errors.New("the Host header is taken from the URL")
	}
	return nil
}

// SplitURL splits http://HOST/PATH, HOST/PATH or /PATH into its components. The path includes the
// query and is not decoded, because escapes affect routing. The scheme is empty unless it is http
// or https.
func SplitURL(text string) (scheme, host, path string, ok bool) {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "#")
	if strings.HasPrefix(text, "/") {
		return "", "", text, true
	}
	// The query can contain another URL.
	if before, rest, found := strings.Cut(text, "://"); found && !strings.ContainsAny(before, "/?") {
		if text = rest; before == "http" || before == "https" {
			scheme = before
		}
	}
	host, path = text, "/"
	if at := strings.IndexAny(text, "/?"); at >= 0 {
		host, path = text[:at], "/"+strings.TrimPrefix(text[at:], "/")
	}
	u, err := url.Parse("http://" + host)
	if err != nil || u.Host == "" {
		return "", "", "", false
	}
	return scheme, u.Host, path, true
}

// Values encodes q as the query parameters of GET /api/v1/why.
func (q *WhyRequest) Values() url.Values {
	v := url.Values{"host": {q.Host}, "path": {q.Path}, "cookie": q.Cookies, "header": q.Headers}
	for name, value := range map[string]string{"at": q.At, "method": q.Method, "scheme": q.Scheme} {
		if value != "" {
			v.Set(name, value)
		}
	}
	if q.Client.IsValid() {
		v.Set("client", q.Client.String())
	}
	if q.Port != 0 {
		v.Set("port", strconv.Itoa(q.Port))
	}
	if q.Certificate {
		v.Set("certificate", "true")
	}
	return v
}
