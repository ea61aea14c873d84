package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// ruleKeySpecs lists the keys of a Rule that a request takes from the first matching rule that sets
// them. Headers and error pages are not listed, because each name or status is a separate key.
// Packages fsm and proxy/route have corresponding tables.
var ruleKeySpecs = []struct {
	name        string
	isSet       func(*Rule) bool
	needsWorker func(*Rule) bool // see Rule.needsWorker
}{
	{"action", func(r *Rule) bool { return r.Action != "" }, func(*Rule) bool { return false }},
	{"allow_clients", func(r *Rule) bool { return len(r.AllowClients) > 0 }, anyRule},
	{"client_certificate", func(r *Rule) bool { return r.ClientCertificate != "" }, anyRule},
	{"rate_limit", func(r *Rule) bool { return r.RateLimit != nil }, anyRule},
	{"auth", func(r *Rule) bool { return r.Auth != nil }, anyRule},
	{"redirect_to_https", func(r *Rule) bool { return r.RedirectToHTTPS.Given }, (*Rule).redirectsToHTTPS},
	{"replace_prefix", func(r *Rule) bool { return r.ReplacePrefix != "" }, anyRule},
	{"rewrite_path", func(r *Rule) bool { return r.RewritePath != "" }, anyRule},
	{"rewrite_query", func(r *Rule) bool { return r.RewriteQuery.Given }, anyRule},
	{"rewrite_response", func(r *Rule) bool { return r.RewriteResponse.Given }, anyRule},
	{"compress", func(r *Rule) bool { return r.Compress.Given }, anyRule},
	{"cache", func(r *Rule) bool { return r.Cache != nil }, anyRule},
	{"trace", func(r *Rule) bool { return r.Trace.Given }, func(*Rule) bool { return false }},
	{"body_bytes", func(r *Rule) bool { return r.BodyBytes.Given }, anyRule},
	{"response_timeout", func(r *Rule) bool { return r.ResponseTimeout.Given }, anyRule},
	{"replace_worker_errors", func(r *Rule) bool { return len(r.ReplaceWorkerErrors) > 0 }, anyRule},
	{"encoded_slash", func(r *Rule) bool { return r.EncodedSlash != "" }, func(*Rule) bool { return false }},
	{"encoded_backslash", func(r *Rule) bool { return r.EncodedBackslash != "" }, func(*Rule) bool { return false }},
	{"upgrade_protocols", func(r *Rule) bool { return len(r.UpgradeProtocols) > 0 }, anyRule},
	{"judge", func(r *Rule) bool { return r.Judge.Given }, anyRule},
	{"log", func(r *Rule) bool { return r.Log.Given }, func(*Rule) bool { return false }},
}

func anyRule(*Rule) bool { return true }

// redirectsToHTTPS reports whether the rule sets redirect_to_https to true. Only true is made
// ineffective by a reject or redirect action; false still has an effect, because it turns off the
// listener's redirect.
func (r *Rule) redirectsToHTTPS() bool { return r.RedirectToHTTPS.Value }

// A ruleKey is one setting that a rule applies to the requests it matches. Matchers such as hosts
// are not ruleKeys.
type ruleKey struct {
	key  string // identifies the key across rules; the first rule that sets it takes precedence
	path string // configuration path relative to the rule
}

// includes reports whether a rule that sets k also sets the other key.
func (k ruleKey) includes(other ruleKey) bool {
	// The key of a header ends with its name, so the key of a header pattern is itself a pattern.
	return k.key == other.key || (ruletext.IsHeaderPattern(k.key) && coversHeader(k.key, other.key))
}

// isProtection reports whether the key also applies to the requests that another rule's action handles.
func (k ruleKey) isProtection() bool {
	switch k.key {
	case "allow_clients", "client_certificate", "auth", "rate_limit", "redirect_to_https":
		return true
	}
	return strings.HasPrefix(k.path, "request_headers.remove")
}

// isUnusedByRespond reports whether the key concerns only requests that reach a worker or a file.
func (k ruleKey) isUnusedByRespond() bool {
	switch k.key {
	case "replace_prefix", "rewrite_query", "rewrite_response", "compress", "response_timeout", "replace_worker_errors", "upgrade_protocols", "judge":
		return true
	}
	changesRequest := strings.HasPrefix(k.key, "request_headers ") || strings.HasPrefix(k.key, "ajp_attributes ")
	return changesRequest && !k.isProtection()
}

// precedenceKey returns the key under which a setting competes with those of other rules. A path is
// changed only once, so rewrite_path and replace_prefix count as one key.
func precedenceKey(setting string) string {
	if setting == "rewrite_path" {
		return "replace_prefix"
	}
	return setting
}

// keysSet lists the keys that the rule sets.
func (r *Rule) keysSet() (list []ruleKey) {
	for _, spec := range ruleKeySpecs {
		if spec.isSet(r) {
			list = append(list, ruleKey{precedenceKey(spec.name), spec.name})
		}
	}
	for _, status := range sortedNames(r.ErrorPages) {
		list = append(list, ruleKey{"error_pages." + status, "error_pages." + status})
	}
	for _, name := range sortedNames(r.AJPAttributes) {
		list = append(list, ruleKey{"ajp_attributes " + name, "ajp_attributes." + name})
	}
	for _, name := range sortedNames(r.RequestHeaderFiles) {
		list = append(list, ruleKey{"request_headers " + strings.ToLower(name), "request_header_files." + name})
	}
	list = append(list, r.RequestHeaders.keysSet("request_headers")...)
	return append(list, r.ResponseHeaders.keysSet("response_headers")...)
}

func (c *HeaderChanges) keysSet(path string) (list []ruleKey) {
	add := func(name, at string) { list = append(list, ruleKey{path + " " + strings.ToLower(name), path + at}) }
	for _, name := range sortedNames(c.Set) {
		add(name, ".set."+name)
	}
	for _, name := range sortedNames(c.Add) {
		add(name, ".add."+name)
	}
	for i, edit := range c.Edit {
		add(edit.Name, indexPath(".edit", i)+".name")
	}
	for i, name := range c.Remove {
		add(name, indexPath(".remove", i))
	}
	return list
}

// needsWorker reports whether a key applies only to requests that are not rejected or redirected by
// an action.
func (r *Rule) needsWorker(key string) bool {
	for _, spec := range ruleKeySpecs {
		if spec.name == key {
			return spec.needsWorker(r)
		}
	}
	return strings.HasPrefix(key, "request_headers ") || strings.HasPrefix(key, "ajp_attributes ")
}

// sortedNames returns the keys of m in sorted order. Most maps of a rule are empty, and cost no allocation.
func sortedNames(m map[string]string) []string {
	if len(m) == 0 {
		return nil
	}
	return slices.Sorted(maps.Keys(m))
}
