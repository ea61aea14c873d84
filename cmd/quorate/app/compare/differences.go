package compare

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The kinds of difference, as they appear in the JSON output.
const (
	deniedNowServed = "denied_now_served"
	nowServed       = "now_served"
	otherStatus     = "status"
	intermittent    = "intermittent"
	redirectTarget  = "redirect_target"
	securityHeader  = "security_header"
	cachingHeader   = "caching_header"
	mediaType       = "media_type"
)

// kinds lists the kinds of difference with their titles, the most serious first.
var kinds = [][2]string{
	{deniedNowServed, "Denied before, served now"}, {nowServed, "Not served before, served now"}, {otherStatus, "Status"},
	{intermittent, "Intermittent"}, {redirectTarget, "Redirect target"}, {securityHeader, "Security header"}, {cachingHeader, "Caching header"}, {mediaType, "Media type"},
}

// comparedHeaders maps each header that is compared to its kind of difference.
var comparedHeaders = map[string]string{
	"Location": redirectTarget, "Content-Type": mediaType,

	"Strict-Transport-Security": securityHeader, "Content-Security-Policy": securityHeader, "Content-Security-Policy-Report-Only": securityHeader,
	"X-Frame-Options": securityHeader, "X-Content-Type-Options": securityHeader, "X-XSS-Protection": securityHeader,
	"Referrer-Policy": securityHeader, "Permissions-Policy": securityHeader, "Cross-Origin-Opener-Policy": securityHeader,
	"Cross-Origin-Embedder-Policy": securityHeader, "Cross-Origin-Resource-Policy": securityHeader, "WWW-Authenticate": securityHeader,
	"Access-Control-Allow-Origin": securityHeader, "Access-Control-Allow-Credentials": securityHeader, "Set-Cookie": securityHeader,

	"Cache-Control": cachingHeader, "CDN-Cache-Control": cachingHeader, "Surrogate-Control": cachingHeader,
	"Expires": cachingHeader, "Pragma": cachingHeader, "Vary": cachingHeader,
}

// A difference has normalized values, and "" for an absent header. The header of a status is "".
type difference struct{ kind, header, old, new string }

func (r response) statusText() string {
	if r.err != nil {
		return "no response"
	} else if to := r.header.Get("Location"); to != "" {
		return strconv.Itoa(r.status) + " to " + to
	}
	return strconv.Itoa(r.status)
}

// differences compares the responses to r. If the statuses differ, the headers are not compared.
func (o *Options) differences(r Request, old, now response) (list []difference) {
	if old.status != now.status {
		kind := otherStatus
		switch served := now.status/100 == 2; {
		case now.status == 400 && (old.status == 403 || old.status == 404):
			return nil // quorate rejects a malformed path before it evaluates the rules
		case served && (old.status == 401 || old.status == 403):
			kind = deniedNowServed
		case served && old.status/100 != 2:
			kind = nowServed
		}
		return []difference{{kind, "", old.statusText(), now.statusText()}}
	}
	// The proxies' own pages differ by design. httpd's have this exact Content-Type, and quorate's
	// cannot be stored.
	noStore := now.header.Get("Cache-Control") == "no-store"
	isHTTPDPage := old.header.Get("Content-Type") == "text/html; charset=iso-8859-1"
	isQuoratePage := noStore && old.header.Get("Cache-Control") != "no-store"
	own := old.status >= 300 && (isHTTPDPage || isQuoratePage)
	for name, kind := range comparedHeaders {
		a := normalize(name, old.header, o.Old, r)
		b := normalize(name, now.header, o.New, r)
		switch {
		case a == b:
		case kind == redirectTarget && old.header.Get(name) == now.header.Get(name):
		case own && kind == mediaType:
		case own && kind == cachingHeader && (noStore || old.status < 400):
		case own && kind == securityHeader && a == "": // httpd's Header directive skips its own pages without "always"
		default:
			list = append(list, difference{kind, name, a, b})
		}
	}
	return list
}

var percentEncoded = regexp.MustCompile(`%[0-9a-fA-F]{2}`)

// normalize returns the value of a header in a form that is the same for equivalent responses.
func normalize(name string, h http.Header, p Proxy, r Request) string {
	value := strings.Join(h.Values(name), ", ")
	if value == "" {
		return ""
	}
	switch name {
	case "Location":
		base, err := url.Parse(p.Scheme + "://" + r.Host + r.Target)
		if err != nil {
			base = &url.URL{Scheme: p.Scheme, Host: r.Host}
		}
		u, err := base.Parse(value)
		if err != nil || HostName(u.Host) == "" {
			return value
		}
		host, port := HostName(u.Host), u.Port()
		if host == p.Host {
			host = r.Host
		}
		isDefaultPort := port == "" || port == defaultPorts[u.Scheme]
		isProxyPort := port == p.Port && u.Scheme == p.Scheme
		if !isDefaultPort && !isProxyPort {
			host += ":" + port
		}
		u.Host, u.Path = host, cmp.Or(u.Path, "/")
		return percentEncoded.ReplaceAllStringFunc(u.String(), strings.ToUpper)
	case "Content-Type":
		value, _, _ = strings.Cut(strings.ToLower(value), ";")
		return strings.Replace(strings.TrimSpace(value), "application/javascript", "text/javascript", 1) // RFC 9239
	case "Expires":
		if strings.Contains(h.Get("Cache-Control"), "max-age") {
			return "" // max-age takes precedence
		} else if t, _ := http.ParseTime(h.Get(name)); time.Until(t) > 2*time.Second {
			return "in the future"
		}
		return "expired"
	case "Cache-Control", "Vary":
		words := slices.DeleteFunc(tokens(strings.ToLower(value)), func(w string) bool { return w == "accept-encoding" || w == "host" })
		slices.Sort(words)
		return strings.Join(slices.Compact(words), ", ")
	case "WWW-Authenticate":
		return strings.TrimSuffix(value, `, charset="UTF-8"`)
	case "Set-Cookie": // only the attributes that determine who receives the cookie
		var cookies []string
		for _, c := range (&http.Response{Header: h}).Cookies() {
			cookies = append(cookies, (&http.Cookie{Name: c.Name, Value: "*", Path: c.Path, Domain: c.Domain, Secure: c.Secure, HttpOnly: c.HttpOnly, SameSite: c.SameSite}).String())
		}
		slices.Sort(cookies)
		return strings.Join(cookies, ", ")
	}
	return value
}

func tokens(value string) []string {
	return strings.FieldsFunc(value, func(c rune) bool { return strings.ContainsRune(" \t,;?&", c) })
}

// confirms reports whether a difference in the responses to a repeated request confirms the first
// one. The parts of a value that changed between the two attempts, such as nonces, are ignored.
func (d difference) confirms(first difference) bool {
	if d.header != first.header || d.header == "" {
		return d.header == first.header
	}
	old1, new1 := tokens(first.old), tokens(first.new)
	old2, new2 := tokens(d.old), tokens(d.new)
	if d == first || (len(old1) != len(new1) && len(old2) != len(new2)) {
		return true
	}
	for i := range min(len(old1), len(old2), len(new1), len(new2)) {
		if old1[i] == old2[i] && new1[i] == new2[i] && old1[i] != new1[i] {
			return true
		}
	}
	return false
}
