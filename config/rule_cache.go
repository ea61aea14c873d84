package config

import (
	"reflect"
	"strings"
	"time"
)

// RuleCache configures the caching of the responses to the requests that a rule matches.
type RuleCache struct {
	Enabled       bool          `key:"enabled" default:"true" short:"yes" doc:"false: cache nothing, which overrides a later rule. The short form gives this value in place of the section"`
	TTL           time.Duration `key:"ttl" also:"default_ttl|max_age|lifetime|expire" default:"0s" max:"365d" doc:"Lifetime of a response to an anonymous request, if the response states none. 0: such a response is not stored"`
	StaleFor      time.Duration `key:"stale_for" also:"stale|stale_if_error|grace" default:"10m" max:"365d" doc:"How long an expired response can be served while no worker can answer. 0: never"`
	IgnoreCookies []string      `key:"ignore_cookies" also:"cookies|strip_cookies" doc:"Cookies that are removed from the request, so that it can count as anonymous. A final * matches the rest of a name, as in _ga*"`
}

// checkCache validates the cache key of the rule at path.
func (l *loader) checkCache(path string, r *Rule) {
	at := path + ".cache"
	if r.Cache == nil || l.hasError(at) {
		return
	}
	if !r.canReachWorker() {
		l.addError(at, "applies only to the responses of workers, and action: "+r.Action+" uses no worker", "remove the setting from this rule")
		return
	}
	if !r.Cache.Enabled && !hasShortForm(reflect.ValueOf(*r.Cache)) {
		l.addError(at, "has settings although it is not enabled", "write cache: false, or remove enabled: false")
	}
	l.checkWholeMillis(at+".ttl", r.Cache.TTL)
	l.checkWholeMillis(at+".stale_for", r.Cache.StaleFor)
	for i, name := range r.Cache.IgnoreCookies {
		item := indexPath(at+".ignore_cookies", i)
		if !tokenForm.MatchString(name) {
			l.addError(item, "must be a cookie name of at most 64 characters, such as theme or _ga*", "")
		} else if strings.Contains(strings.TrimSuffix(name, "*"), "*") {
			l.addError(item, "can have a * only at its end", "")
		}
	}
}

// checkWholeMillis rejects a duration that the log cannot store exactly.
func (l *loader) checkWholeMillis(at string, d time.Duration) {
	if d%time.Millisecond != 0 {
		l.addError(at, "must be a whole number of milliseconds", "")
	}
}

// canReachWorker reports whether the rule's own action lets a request reach a worker.
func (r *Rule) canReachWorker() bool {
	return r.Action == "" || r.Action == "route" || r.Fallback == "workers"
}
