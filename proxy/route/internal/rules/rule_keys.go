package rules

import (
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// A ruleKey identifies a setting that a request takes from the first matching rule that sets it.
// Headers and error pages are not listed, because each name or status is a separate key.
type ruleKey uint8

const (
	keyAction ruleKey = iota
	keyAllowClients
	keyClientCertificate
	keyRateLimit
	keyAuth
	keyRedirectToHTTPS
	keyReplacePrefix // also rewrite_path, because a path is changed only once
	keyRewriteQuery
	keyRewriteResponse
	keyCompress
	keyCache
	keyBodyBytes
	keyResponseTimeout
	keyReplaceWorkerErrors
	keyEncodedSlash
	keyEncodedBackslash
	keyUpgradeProtocols
	keyTrace
	keyJudge
	keyLog
	keyCount
)

// A keySet has one bit per ruleKey.
type keySet uint32

const _ = keySet(1) << (keyCount - 1) // does not compile if there are more keys than bits

// ruleKeys describes every ruleKey. Packages config and fsm have corresponding tables.
var ruleKeys = [keyCount]struct {
	isSet    func(*fsm.Rule) bool
	describe func(*Rule) string // describes the key's value in a rule from Rule.masked
}{
	keyAction: {
		isSet:    func(r *fsm.Rule) bool { return r.Action != "" },
		describe: (*Rule).describeAction,
	},
	keyAllowClients: {
		isSet:    func(r *fsm.Rule) bool { return len(r.AllowClients) > 0 },
		describe: func(r *Rule) string { return "allow_clients " + strings.Join(r.AllowClients, " ") },
	},
	keyClientCertificate: {
		isSet:    func(r *fsm.Rule) bool { return r.ClientCertificate != "" },
		describe: func(r *Rule) string { return "client_certificate " + r.ClientCertificate },
	},
	keyRateLimit: {
		isSet:    func(r *fsm.Rule) bool { return r.RateLimit.Per > 0 },
		describe: (*Rule).describeRateLimit,
	},
	keyAuth: {
		isSet:    func(r *fsm.Rule) bool { return r.Auth.Type != "" },
		describe: (*Rule).describeAuth,
	},
	keyRedirectToHTTPS: {
		isSet:    func(r *fsm.Rule) bool { return r.RedirectToHTTPS != nil },
		describe: func(r *Rule) string { return "redirect_to_https " + strconv.FormatBool(*r.RedirectToHTTPS) },
	},
	keyReplacePrefix: {
		// A prefix with "*" cannot be replaced; package config rejects that combination.
		isSet: func(r *fsm.Rule) bool {
			return r.RewritePath != "" || (r.ReplacePrefix != "" && !strings.HasSuffix(r.PathPrefix, "*"))
		},
		describe: func(r *Rule) string {
			if r.RewritePath != "" {
				return "rewrite_path " + r.RewritePath
			}
			return "replace_prefix " + r.ReplacePrefix
		},
	},
	keyRewriteQuery: {
		isSet:    func(r *fsm.Rule) bool { return r.RewriteQuery != nil },
		describe: func(r *Rule) string { return "rewrite_query " + strconv.Quote(*r.RewriteQuery) },
	},
	keyRewriteResponse: {
		isSet:    func(r *fsm.Rule) bool { return r.RewriteResponse != nil },
		describe: func(r *Rule) string { return "rewrite_response " + strconv.FormatBool(*r.RewriteResponse) },
	},
	keyCompress: {
		isSet:    func(r *fsm.Rule) bool { return r.Compress != nil },
		describe: func(r *Rule) string { return "compress " + strconv.FormatBool(*r.Compress) },
	},
	keyCache: {
		isSet:    func(r *fsm.Rule) bool { return r.Cache.Enabled != nil },
		describe: (*Rule).describeCache,
	},
	keyTrace: {
		isSet:    func(r *fsm.Rule) bool { return r.Trace != nil },
		describe: func(r *Rule) string { return "trace " + strconv.FormatBool(*r.Trace) },
	},
	keyJudge: {
		isSet:    func(r *fsm.Rule) bool { return r.Judge != nil },
		describe: func(r *Rule) string { return "judge " + strconv.FormatBool(*r.Judge) },
	},
	keyLog: {
		isSet:    func(r *fsm.Rule) bool { return r.Log != nil },
		describe: func(r *Rule) string { return "log " + strconv.FormatBool(*r.Log) },
	},
	keyBodyBytes: {
		isSet:    func(r *fsm.Rule) bool { return r.BodyBytes != nil },
		describe: func(r *Rule) string { return "body_bytes " + strconv.FormatInt(*r.BodyBytes, 10) },
	},
	keyReplaceWorkerErrors: {
		isSet:    func(r *fsm.Rule) bool { return len(r.ReplaceWorkerErrors) > 0 },
		describe: func(r *Rule) string { return "replace_worker_errors " + strings.Join(r.ReplaceWorkerErrors, " ") },
	},
	keyEncodedSlash: {
		isSet:    func(r *fsm.Rule) bool { return r.EncodedSlash != "" },
		describe: func(r *Rule) string { return "encoded_slash " + r.EncodedSlash },
	},
	keyEncodedBackslash: {
		isSet:    func(r *fsm.Rule) bool { return r.EncodedBackslash != "" },
		describe: func(r *Rule) string { return "encoded_backslash " + r.EncodedBackslash },
	},
	keyUpgradeProtocols: {
		isSet:    func(r *fsm.Rule) bool { return len(r.UpgradeProtocols) > 0 },
		describe: func(r *Rule) string { return "upgrade_protocols " + strings.Join(r.UpgradeProtocols, " ") },
	},
	keyResponseTimeout: {
		isSet: func(r *fsm.Rule) bool { return r.ResponseTimeout > 0 },
		describe: func(r *Rule) string {
			return "response_timeout " + textfmt.Duration(time.Duration(r.ResponseTimeout)*time.Millisecond)
		},
	},
}

func (r *Rule) describeAction() string {
	switch {
	case r.Action == "route" && r.BalancerName != "":
		return "only balancer " + r.BalancerName
	case r.Action == "files":
		return r.describeFiles()
	case r.Action == "redirect":
		return "redirect to " + r.To
	case r.Action == "respond":
		return r.fixed.describe()
	}
	return r.Action
}

func (r *Rule) describeCache() string {
	if !*r.Cache.Enabled {
		return "cache false"
	}
	var settings []string
	if r.Cache.TTL > 0 {
		settings = append(settings, "ttl "+textfmt.Duration(time.Duration(r.Cache.TTL)*time.Millisecond))
	}
	settings = append(settings, "stale_for "+textfmt.Duration(time.Duration(r.Cache.StaleFor)*time.Millisecond))
	if len(r.Cache.IgnoreCookies) > 0 {
		settings = append(settings, "ignore_cookies "+strings.Join(r.Cache.IgnoreCookies, " "))
	}
	return "cache true (" + strings.Join(settings, ", ") + ")"
}
