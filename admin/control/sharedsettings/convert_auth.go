package sharedsettings

import (
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

func authInLog(a *config.RuleAuth) fsm.Auth {
	if a == nil {
		return fsm.Auth{}
	}
	return fsm.Auth{Type: a.Type, UserHeader: a.UserHeader, File: a.File, Realm: a.Realm, Users: a.Users, URL: a.URL,
		IdentityHeaders: a.IdentityHeaders, SignInURL: a.SignInURL, CAFile: a.CAFile, Timeout: a.Timeout.Or(0).Milliseconds(),
		RequestHeaders: HeadersInLog(a.RequestHeaders)}
}

func authInFile(a fsm.Auth) *config.RuleAuth {
	if a.Type == "" {
		return nil
	}
	return &config.RuleAuth{Type: a.Type, UserHeader: a.UserHeader, File: a.File, Realm: a.Realm, Users: a.Users, URL: a.URL,
		IdentityHeaders: a.IdentityHeaders, SignInURL: a.SignInURL, CAFile: a.CAFile, RequestHeaders: headersInFile(a.RequestHeaders),
		Timeout: config.Auto[time.Duration]{Given: a.Timeout > 0, Value: time.Duration(a.Timeout) * time.Millisecond}}
}

func rateLimitInLog(l *config.RuleRateLimit) fsm.RateLimit {
	if l == nil {
		return fsm.RateLimit{}
	}
	return fsm.RateLimit{Requests: l.Requests.Value, Per: l.Per.Milliseconds(), Burst: l.Burst, Header: l.Header}
}

func rateLimitInFile(l fsm.RateLimit) *config.RuleRateLimit {
	if l.Per == 0 {
		return nil
	}
	return &config.RuleRateLimit{Requests: config.Auto[int]{Given: true, Value: l.Requests}, Per: time.Duration(l.Per) * time.Millisecond, Burst: l.Burst, Header: l.Header}
}
