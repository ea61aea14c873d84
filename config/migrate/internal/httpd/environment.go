package httpd

import (
	"regexp"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file handles request environment variables. A user-defined variable has an effect only
// through the directives that read it, and those are reported separately. httpd and its proxy
// modules also read some variables directly.

var (
	// tuningVariable matches the variables that only affect connection handling, buffering or compression.
	tuningVariable = regexp.MustCompile(`(?i)^(force-(response-1\.0|proxy-request-1\.0|no-vary|gzip)|proxy-(nokeepalive|initial-not-pooled|sendcl|sendchunk(s|ed)|flushall)|no-(gzip|brotli|cache))$`)
	// reservedVariable matches the variable names that httpd modules interpret.
	reservedVariable = regexp.MustCompile(`(?i)^(AJP_|JK_|SSL_|BALANCER_|proxy-|force-|no-|rate-|(HTTPS|REMOTE_USER)$)`)
)

// excludesFromProxy reports whether an assignment keeps mod_jk or mod_proxy from forwarding a request.
func excludesFromProxy(assignment string) bool {
	return source.OneOf(variableName(assignment), "no-jk no-proxy")
}

// variableName returns the name in NAME, NAME=VALUE or NAME:VALUE.
func variableName(assignment string) string {
	if i := strings.IndexAny(assignment, "=:"); i >= 0 {
		return assignment[:i]
	}
	return assignment
}

// lostEffect describes the effect of the variable assignments on proxied requests, which the
// conversion loses. It returns "" if they have no effect.
func lostEffect(assignments []string) (effect string) {
	for _, a := range assignments {
		switch name := variableName(a); {
		case excludesFromProxy(a):
			return result.RestrictionLost + name + " prevented these requests from reaching the workers: add a rule with action: reject"
		case strings.HasPrefix(name, "AJP_"):
			effect = "AJP workers no longer receive the request attribute " + strings.TrimPrefix(name, "AJP_") + ": send it as a header with request_headers in a rule"
		case reservedVariable.MatchString(name) && !tuningVariable.MatchString(name):
			effect = name + " changed how httpd forwarded requests, and quorate has no such variable"
		}
	}
	return effect
}

// assignmentsOf returns the variable assignments that a directive makes.
func assignmentsOf(d *source.Directive) []string {
	skip := 0
	switch strings.ToLower(d.Name) {
	case "setenv":
		return []string{d.Arg(0)}
	case "rewriterule":
		return readFlags(d.Arg(2)).variables
	case "passenv":
	case "setenvifexpr", "browsermatch", "browsermatchnocase":
		skip = 1
	case "setenvif", "setenvifnocase":
		skip = 2
	default:
		return nil
	}
	return d.Args[min(skip, len(d.Args)):]
}

// handleSetEnv converts SetEnv, SetEnvIf and similar directives. Setting no-jk for a list of paths
// becomes a rule.
func handleSetEnv(w *walker, d *source.Directive, s scope) {
	all := assignmentsOf(d)
	if paths := unmountedPaths(d, s); len(all) == 1 && variableName(all[0]) == "no-jk" && paths != nil {
		for _, m := range paths {
			s.host.unmounted = append(s.host.unmounted, rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "reject", afterAccessCheck: true}})
		}
		w.conv.Note(d, result.Converted, "shared.rules", "these requests receive 404 instead of being forwarded by a JkMount")
		return
	}
	if effect := lostEffect(all); effect != "" {
		w.conv.Note(d, result.Manual, "", effect)
		return
	}
	w.conv.Note(d, result.Needless, "", "quorate has no request environment variables: see the directives that read this variable")
}

// unmountedPaths returns the requests for which a directive sets its variable, or nil if no rule can select them.
func unmountedPaths(d *source.Directive, s scope) []match {
	if d.Is("SetEnv") && s.inLocation {
		return s.section.where
	}
	if !d.Is("SetEnvIf") || s.inLocation || !strings.EqualFold(d.Arg(0), "Request_URI") || strings.Contains(d.Arg(1), "(?i)") {
		return nil
	}
	if p, ok := readPattern(d.Arg(1)); ok && p.except == nil {
		return p.matches()
	}
	return nil
}
