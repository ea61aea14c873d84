package wildfly

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the filters that run before the mod-cluster filter. A filter is translated, or is known
// to pass every request on, or closes the paths to which it can apply.

var (
	// passingFilters and passingHandlers do not determine whether a client can reach a path.
	passingFilters  = []string{"response-header", "gzip", "error-page", "request-limit", "connection-limit"}
	passingHandlers = []string{"header", "compress", "access-log", "dump-request", "disable-cache", "secure-cookie", "samesite-cookie", "request-limit"}

	errorStatus = regexp.MustCompile(`^[45]\d\d$`)
)

// findFilter returns the filter that a filter-ref names, or an empty element.
func (w *converter) findFilter(ref *element) *element {
	for _, group := range w.root.find("filters") {
		if f := first(group.children, func(f *element) bool { return f.get("name") == ref.get("name") }); f != nil {
			return f
		}
	}
	return &element{values: w.values}
}

// convertFilterRef adds the effect of a filter to its host.
func (w *converter) convertFilterRef(h *virtualHost, ref *element) {
	filter := w.findFilter(ref)
	around := scopeOf(ref.get("predicate"))
	d := w.directiveFor(ref, "name")
	switch {
	case slices.Contains(passingFilters, filter.name):
		w.b.Note(d, result.Manual, "", noteFilterSkipped)
	case filter.name != "expression-filter" || filter.get("module") != "":
		w.closePaths(h, around, d, "this filter is not converted, and it may restrict access")
	default:
		w.b.Note(d, result.Needless, "", "see the filter")
		for _, text := range splitExpression(filter.get("expression"), ";") {
			where, handler := parseStatement(text)
			w.convertHandler(h, around.intersect(where), handler, filter)
		}
	}
}

// convertHandler adds the effect of one statement of an expression-filter to a host.
func (w *converter) convertHandler(h *virtualHost, where scope, handler call, filter *element) {
	d := w.directiveFor(filter, "expression")
	r, known := restrictionOf(handler)
	switch {
	case passesRequests(handler):
		w.b.Note(d, result.Manual, "", noteFilterSkipped+" ("+filter.get("name")+")")
		return
	case !known:
		w.closePaths(h, where, d, "only ip-access-control with plain networks (not /0) and response-code with an error status are converted")
		return
	case !where.isExact:
		w.closePaths(h, where, d, "only path-prefix predicates are converted")
		return
	case r.isAllowlist && w.usesForwardedAddresses():
		w.closePaths(h, where, d, "the list applied to forwarded addresses, which requires traffic.trusted_proxies")
	default:
		w.b.Note(d, result.Converted, "shared.rules", "")
	}
	for _, path := range where.prefixes {
		r.from, r.path = d, path
		h.restrictions = append(h.restrictions, r)
	}
}

func passesRequests(handler call) bool {
	setsResponseHeader := handler.name == "set" && strings.HasPrefix(strings.Join(handler.arguments["attribute"], ""), "%{o,")
	return setsResponseHeader || slices.Contains(passingHandlers, handler.name)
}

// restrictionOf translates ip-access-control and response-code.
func restrictionOf(handler call) (r restriction, ok bool) {
	r.allowed, r.isAllowlist = handler.allowedNetworks()
	switch {
	case r.isAllowlist:
		r.status = cmp.Or(strings.Join(handler.arguments["failure-status"], ","), forbidden)
	case handler.name == "response-code" && handler.hasOnly("value"):
		r.status = strings.Join(handler.mainArgument("value"), ",")
	}
	return r, errorStatus.MatchString(r.status)
}

// closePaths denies all requests that an untranslated part of the configuration can affect.
func (w *converter) closePaths(h *virtualHost, where scope, d *source.Directive, why string) {
	if len(where.prefixes) == 0 {
		w.b.Note(d, result.Needless, "", "the predicates match no request")
		return
	}
	for _, path := range where.prefixes {
		h.closed = append(h.closed, restriction{from: d, path: path})
	}
	w.b.NoteAccess(d, result.Closed, "shared.rules", "all clients are denied for "+strings.Join(where.prefixes, ", ")+", because "+why+
		": configure the equivalent, and remove the rule with allow_clients: [none]")
}

// reportFilter adds the report entries for the definition of a filter. If the filter is in use,
// convertFilterRef adds the entry for its effect.
func (w *converter) reportFilter(f *element) {
	switch {
	case w.root.named("filter-ref", f.get("name")) == nil:
		w.reportWhole(f, result.Needless, "no host uses this filter")
	case f.name == "mod-cluster":
		w.reportWhole(f, result.Manual, "only one mod-cluster filter is converted, because each has its own workers: convert a copy of the file that has only this one")
	case f.name == "expression-filter":
		w.b.Note(w.directiveFor(f, ""), result.Needless, "", "see the filter's expression")
	case slices.Contains(passingFilters, f.name):
		w.reportWhole(f, result.Manual, noteFilterSkipped)
	}
}
