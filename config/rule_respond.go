package config

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

const defaultRespondStatus = 200

var redirectStatuses = []int{301, 302, 303, 307, 308}

// defaultStatus returns the status of a rule that sets none.
func (r *Rule) defaultStatus() int {
	switch r.Action {
	case "redirect":
		return 302
	case "respond":
		return defaultRespondStatus
	}
	return 404
}

// checkRespondAction checks the keys that belong to `action: respond`.
func (l *loader) checkRespondAction(path string, r *Rule) {
	if r.Action != "respond" {
		if r.Body != "" {
			l.addError(path+".body", "requires action: respond", "for the body of a rejection, use error_pages")
		}
		return
	}
	switch {
	case r.Status < 200 || r.Status > 599:
		l.addError(path+".status", "must be between 200 and 599", "")
	case slices.Contains(redirectStatuses, r.Status): // only `to` is checked for open redirects
		l.addError(path+".status", "is the status of a redirect", "use action: redirect")
	case !isPage(r.Body):
		l.addError(path+".body", "must be UTF-8 text of at most 64 KiB", "serve other content with action: files")
	case r.Body != "" && !ruletext.StatusAllowsBody(r.Status):
		l.addError(path+".body", "cannot be sent with this status", "remove the body, or use status 200")
	}
	// The type determines how the values in the body are escaped, so it must not depend on the request.
	for _, k := range r.ResponseHeaders.keysSet("response_headers") {
		if k.key == "response_headers content-type" && !strings.HasPrefix(k.path, "response_headers.set.") {
			l.addError(joinPath(path, k.path), "can only be set for action: respond", "list it under set")
		}
	}
	if name, value := r.contentType(); strings.Contains(value, "$") {
		l.addError(path+".response_headers.set."+name, "must not contain a dollar sign for action: respond", "write one rule for each type")
	}
}

// contentType returns the Content-Type that the rule sets for responses, and the spelling of its name.
func (r *Rule) contentType() (name, value string) {
	for _, name := range sortedNames(r.ResponseHeaders.Set) {
		if strings.EqualFold(name, "Content-Type") {
			return name, r.ResponseHeaders.Set[name]
		}
	}
	return "", ""
}

// checkBody validates the variables and captures in the body of the rule at path.
func (l *loader) checkBody(path string, r *Rule, patterns ruletext.Patterns) {
	if r.Body == "" || l.hasError(path+".body") {
		return
	}
	_, contentType := r.contentType()
	body, err := patterns.ParseBody(r.Body, contentType)
	if err != nil {
		l.addError(path+".body", err.Error(), "")
	}
	l.checkTextSize(path+".body", body.Text)
}
