package admin

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// Question is the request that GET /api/v1/why explains.
type Question struct {
	Host    string
	Path    string // as in a request line, with the query
	Cookies []string
	Headers []string // further header lines, each NAME: VALUE
	At      string   // an index or a time; "" is now

	// Rules may ask for these, too.
	Method      string     // "": GET
	Client      netip.Addr // not valid: this machine
	Scheme      string     // http or https; "": https
	Port        int        // of the listener that the client comes to; 0: that of Host, else the one for the scheme
	Certificate bool       // the client shows a valid certificate
}

// ReadQuestion reads the parameters of GET /api/v1/why. An error is a Wrong.
func ReadQuestion(v url.Values) (Question, error) {
	q := Question{Host: v.Get("host"), Path: v.Get("path"), Cookies: v["cookie"], Headers: v["header"], At: v.Get("at"), Method: v.Get("method"),
		Scheme: v.Get("scheme"), Certificate: boolOr(v, "certificate", false)}
	if text := v.Get("url"); text != "" {
		scheme, host, path, ok := SplitURL(text)
		if !ok {
			return q, Wrong{"url", errors.New("must be http://HOST/PATH, HOST/PATH or /PATH")}
		}
		q.Host, q.Path, q.Scheme = host, path, cmp.Or(q.Scheme, scheme)
	}
	for _, line := range q.Headers {
		if err := CheckHeader(line); err != nil {
			return q, Wrong{"header", err}
		}
	}
	if q.Scheme != "" && q.Scheme != "http" && q.Scheme != "https" {
		return q, Wrong{"scheme", errors.New("must be http or https")}
	}
	if s := v.Get("client"); s != "" {
		a, err := netip.ParseAddr(s)
		if err != nil {
			return q, Wrong{"client", errors.New("must be an IP address")}
		}
		q.Client = a.Unmap()
	}
	if s := v.Get("port"); s != "" {
		n, err := strconv.ParseUint(s, 10, 16)
		if err != nil {
			return q, Wrong{"port", errors.New("must be a port number")}
		}
		q.Port = int(n)
	}
	return q, nil
}

// CheckHeader validates an element of Question.Headers.
func CheckHeader(line string) error {
	switch name, _, ok := strings.Cut(line, ":"); {
	case !ok || name == "" || strings.ContainsAny(name, " \t") || strings.ContainsAny(line, "\r\n"):
		return errors.New("must be NAME: VALUE on one line")
	case strings.EqualFold(name, "Host"):
		return errors.New("the Host header is taken from the URL")
	}
	return nil
}

// SplitURL returns the parts of http://HOST/PATH, HOST/PATH or /PATH. The path is as it was typed, with the query,
// because escapes count. The scheme is "" if it is neither http nor https.
func SplitURL(text string) (scheme, host, path string, ok bool) {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "#")
	if strings.HasPrefix(text, "/") {
		return "", "", text, true
	}
	// A query may have another URL in it.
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

// Values are the parameters by which q is asked.
func (q *Question) Values() url.Values {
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
