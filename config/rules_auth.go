package config

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/ruletext"
)

// RuleAuth configures the authentication of the requests that a rule matches.
type RuleAuth struct {
	Type       string `key:"type" oneof:"none|basic|forward" doc:"basic: check a password; forward: let a service decide; none: override a later rule"`
	UserHeader string `key:"user_header" doc:"Header that passes the user name to the worker. Default for basic: X-Forwarded-User. Default for forward: the first of identity_headers that ends in User or Username"`

	File  string   `key:"file" also:"htpasswd|user_file|users_file" doc:"For basic: the htpasswd file on each replica, under traffic.allowed_directories"`
	Realm string   `key:"realm" doc:"For basic: the name of the protected area. Default: Restricted"`
	Users []string `key:"users" also:"user|require" rule:"given" doc:"For basic: the users that are allowed access. Omit to allow all users in the file"`

	URL             string              `key:"url" also:"address|uri" doc:"For forward: the URL of the authentication service"`
	IdentityHeaders []string            `key:"identity_headers" also:"copy_headers|auth_response_headers|headers" doc:"For forward: headers that are copied from the service's response to the request. Clients can never set them"`
	SignInURL       string              `key:"sign_in_url" also:"signin|login_url" rule:"target" doc:"For forward: where to redirect browsers if the service responds with 401. $uri is the requested path and query, and $url the whole URL"`
	CAFile          string              `key:"ca_file" doc:"For forward: CA certificates for an https URL, on each replica, under traffic.allowed_directories. Default: the system's CAs"`
	Timeout         Auto[time.Duration] `key:"timeout" min:"1ms" doc:"For forward: time limit for the service's response. auto: 5s"`

	RequestHeaders map[string]string `key:"request_headers" rule:"header_value" doc:"For forward: headers to set in the request to the service. Values can contain variables and captures. An empty value is not sent"`
}

// RuleRateLimit limits the request rate of each client, on each replica.
type RuleRateLimit struct {
	Requests Auto[int]     `key:"requests" also:"rate|average|limit" max:"1000000" doc:"Requests per period. Required. 0: no limit, which overrides a later rule"`
	Per      time.Duration `key:"per" also:"period|window" default:"1s" min:"1ms" max:"24h" doc:"The period"`
	Burst    int           `key:"burst" default:"0" max:"1000000" doc:"Requests that a client can send back to back. 0: the value of requests"`
	Header   string        `key:"header" also:"key" doc:"Count requests per value of this header instead of per client address. Requests without it are counted per address"`
}

const authFileNotAllowed = "is not under traffic.allowed_directories, so clients get 503; add its directory there"

// checkAuth validates a rule's auth key, whose path is at.
func (l *loader) checkAuth(at string, a *RuleAuth) {
	isOmitted := a == nil && !l.cfg.positions.contains(at)
	if isOmitted || l.hasError(at) || l.hasError(at+".type") {
		return
	}
	if a == nil || a.Type == "" {
		l.addError(at, "requires a type", "add type: basic, forward or none")
		return
	}
	for _, k := range []struct {
		name, needs     string
		given, required bool
	}{
		{"file", "basic", a.File != "", true},
		{"realm", "basic", a.Realm != "", false},
		{"users", "basic", len(a.Users) > 0, false},
		{"url", "forward", a.URL != "", true},
		{"identity_headers", "forward", len(a.IdentityHeaders) > 0, false},
		{"request_headers", "forward", len(a.RequestHeaders) > 0, false},
		{"sign_in_url", "forward", a.SignInURL != "", false},
		{"ca_file", "forward", a.CAFile != "", false},
		{"timeout", "forward", a.Timeout.Given, false},
		{"user_header", "basic or forward", a.UserHeader != "", false},
	} {
		if applies := strings.Contains(k.needs, a.Type); k.given && !applies {
			l.addError(at+"."+k.name, "requires type: "+k.needs, "")
		} else if !k.given && applies && k.required {
			l.addError(at+"."+k.name, "is required for type: "+k.needs, "")
		}
	}
	l.checkReplicaFile(at+".file", a.File)
	l.checkReplicaFile(at+".ca_file", a.CAFile)
	if len(a.Users) == 0 && l.cfg.positions.contains(at+".users") && !l.hasError(at+".users") {
		l.addError(at+".users", "must not be empty", "omit the setting to allow all users in the file")
	}
	if i := slices.Index(a.Users, "valid-user"); i >= 0 {
		l.warn(indexPath(at+".users", i), "is taken as a user name; omit users to allow all users in the file")
	}
	if must := checkServiceURL(a.URL); a.URL != "" && must != "" {
		l.addError(at+".url", must, "")
	} else if a.CAFile != "" && !strings.HasPrefix(strings.ToLower(a.URL), "https:") {
		l.addError(at+".ca_file", "requires an https url", "")
	} else if found := variable.FindString(a.URL); found != "" {
		l.warn(at+".url", found+" is sent literally; "+serviceLearnsRequest)
	}
	if must := checkTarget(a.SignInURL, a.SignInURL); must != "" && strings.Contains(a.SignInURL, "$") { // checkText skips a target with variables
		l.addError(at+".sign_in_url", must, "")
	}
	for _, name := range variable.FindAllString(a.SignInURL, -1) {
		if name != "$uri" && name != "$url" {
			l.addError(at+".sign_in_url", "has the unknown variable "+name, "use $uri or $url")
		}
	}
	for i, name := range a.IdentityHeaders {
		if err := ruletext.CheckIdentityHeader(name); err != nil {
			l.addError(indexPath(at+".identity_headers", i), err.Error(), "")
		}
	}
	l.checkServiceHeaders(at+".request_headers", a.RequestHeaders)
	if err := ruletext.CheckIdentityHeader(a.UserHeader); a.UserHeader != "" && err != nil {
		l.addError(at+".user_header", err.Error(), "")
	} else if strings.EqualFold(a.UserHeader, "Authorization") {
		l.addError(at+".user_header", "must not be Authorization, which carries credentials", "")
	}
}

// checkServiceHeaders validates the names in auth.request_headers.
func (l *loader) checkServiceHeaders(path string, headers map[string]string) {
	isSet := map[string]bool{}
	for _, name := range sortedNames(headers) {
		if err := checkHeaderName(ruletext.Set, name, ruletext.CheckServiceHeader); err != nil {
			l.addError(joinPath(path, name), err.Error(), "")
		} else if isSet[strings.ToLower(name)] {
			l.addError(joinPath(path, name), "is set twice (header names are case-insensitive)", "")
		}
		isSet[strings.ToLower(name)] = true
	}
}

const serviceLearnsRequest = "the service finds the requested host and path in X-Forwarded-Host and X-Forwarded-Uri"

// checkServiceURL returns why s is not the URL of an authentication service, or "".
func checkServiceURL(s string) string {
	if m := urlHost.FindStringSubmatch(s); m != nil && strings.Contains(m[2], "$") {
		return "must have a fixed host, because variables are not expanded; " + serviceLearnsRequest
	}
	if !isURL(encodeURL(s)) {
		return "must be an http or https URL without a user name or password"
	}
	if !isURL(s) {
		return mustBeEncoded + encodeURL(s)
	}
	u, _ := url.Parse(s)
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return "must have a port from 1 to 65535"
	}
	return ""
}

// checkReplicaFile validates the name of a file that each replica reads locally.
func (l *loader) checkReplicaFile(at, name string) {
	if name != "" && !absolutePath.MatchString(name) {
		l.addError(at, "must be an absolute path", "")
	}
}

// checkRateLimit validates a rule's rate_limit key, whose path is at.
func (l *loader) checkRateLimit(at string, r *RuleRateLimit) {
	isOmitted := r == nil && !l.cfg.positions.contains(at)
	switch {
	case isOmitted || l.hasError(at) || l.hasError(at+".requests"):
	case r == nil || !r.Requests.Given:
		l.addError(at, "requires a number of requests", "for example, add requests: 100")
	case r.Requests.Value > 0 && float64(r.Burst)/float64(r.Requests.Value)*r.Per.Hours() > 365*24:
		l.addError(at+".burst", "must not exceed the requests of one year", "")
	case r.Header != "" && !tokenForm.MatchString(r.Header):
		l.addError(at+".header", "must be a header name", "")
	}
}

// requiresLogin reports whether the rule denies access to unauthenticated clients.
func (r *Rule) requiresLogin() bool { return r.Auth != nil && r.Auth.Type != "none" }
