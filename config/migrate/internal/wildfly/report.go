package wildfly

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

const (
	noteWorkerSetting      = "a worker setting, which needs no change"
	noteApplicationSetting = "applies only to deployed applications"
	noteFilterSkipped      = "this filter is not converted, so requests and responses are forwarded without it"
)

// subsystemAttributes lists the attributes of the Undertow subsystem that do not affect forwarded requests.
var subsystemAttributes = []string{"default-server", "default-virtual-host", "default-servlet-container", "default-security-domain",
	"instance-id", "obfuscate-session-route", "statistics-enabled"}

// reportRemaining adds a report entry for each element and attribute below e that does not have one
// yet.
func (w *converter) reportRemaining(e *element, kind result.Kind, why string) {
	reported := map[result.Item]bool{}
	for _, i := range w.b.Items {
		element, _, _ := strings.Cut(i.Directive, " ")
		reported[result.Item{File: i.File, Line: i.Line, Directive: i.Directive}] = true
		reported[result.Item{File: i.File, Line: i.Line, Directive: element}] = true
	}
	for _, a := range e.attrs {
		if kind == result.Manual && !slices.Contains(subsystemAttributes, a.name) {
			w.b.Note(w.directiveFor(e, a.name), kind, "", why)
			continue
		}
		w.b.Note(w.directiveFor(e, a.name), result.Needless, "", "a subsystem attribute")
	}
	w.reportChildren(e, kind, why, func(d *source.Directive) bool {
		return reported[result.Item{File: d.File, Line: d.Line, Directive: d.Name}]
	})
}

func (w *converter) reportChildren(e *element, kind result.Kind, why string, reported func(*source.Directive) bool) {
	for _, in := range e.children {
		kind, why := kind, why
		switch {
		case kind == result.Needless:
		case slices.Contains([]string{"handlers", "servlet-container", "application-security-domains", "http-invoker", "single-sign-on"}, in.name):
			kind, why = result.Needless, noteApplicationSetting
		}
		d := w.directiveFor(in, "")
		switch {
		case reported(d):
		case slices.Contains([]string{"filters", "server", "host"}, in.name): // containers: only their contents are reported
		default:
			w.b.Note(d, kind, "", why)
		}
		for _, a := range in.attrs {
			if d := w.directiveFor(in, a.name); a.name != "name" && !reported(d) {
				w.b.Note(d, kind, "", why)
			}
		}
		w.reportChildren(in, kind, why, reported)
	}
}

// reportAttributes adds a report entry for each of the named attributes that e has.
func (w *converter) reportAttributes(e *element, kind result.Kind, path, why string, names ...string) {
	for _, a := range e.attrs {
		if slices.Contains(names, a.name) {
			w.b.Note(w.directiveFor(e, a.name), kind, path, why)
		}
	}
}

// reportWhole adds one entry of the given kind for e.
func (w *converter) reportWhole(e *element, kind result.Kind, why string) {
	w.b.Note(w.directiveFor(e, ""), kind, "", why)
	w.reportParts(e)
}

// reportParts adds entries for the contents of e that refer to the entry of e.
func (w *converter) reportParts(e *element) {
	part := "part of the " + e.name + " " + e.get("name")
	for _, a := range e.attrs {
		if a.name != "name" {
			w.b.Note(w.directiveFor(e, a.name), result.Needless, "", part)
		}
	}
	w.reportChildren(e, result.Needless, part, func(*source.Directive) bool { return false })
}
