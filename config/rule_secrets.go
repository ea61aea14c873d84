package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

const maskedSecret = "is the mask that `quorate config print` shows instead of a secret"

// reportMask reports a value that was printed as a mask, because applying it would replace the
// secret. In a replica's own file it causes only a warning, so that the replica still starts.
func (l *loader) reportMask(path string) {
	if l.sent {
		l.addError(path, maskedSecret, "restore the secret")
	} else {
		l.warn(path, maskedSecret+"; restore the secret")
	}
}

// checkMaskedValues reports the masks in a map of headers or attributes.
func (l *loader) checkMaskedValues(path string, values map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if values[name] == "*" && fsm.IsSecretName(name) {
			l.reportMask(joinPath(path, name))
		}
	}
}

// checkMaskedSecrets reports the masks in a rule.
func (l *loader) checkMaskedSecrets(path string, r *Rule) {
	l.checkMaskedValues(path+".request_headers.set", r.RequestHeaders.Set)
	l.checkMaskedValues(path+".request_headers.add", r.RequestHeaders.Add)
	l.checkMaskedValues(path+".ajp_attributes", r.AJPAttributes)
	for i, edit := range r.RequestHeaders.Edit {
		if edit.Replacement == "*" && fsm.IsSecretName(edit.Name) {
			l.reportMask(indexPath(path+".request_headers.edit", i) + ".replacement")
		}
	}
	checkQuery := func(key, query string) {
		for parameter := range strings.SplitSeq(query, "&") {
			if name, masked := strings.CutSuffix(parameter, "=*"); masked && fsm.IsSecretName(name) {
				l.reportMask(path + key)
				return
			}
		}
	}
	if strings.Contains(r.To, "://*@") {
		l.reportMask(path + ".to")
	}
	checkQuery(".rewrite_query", r.RewriteQuery.Value)
	if r.Auth != nil {
		_, query, _ := strings.Cut(r.Auth.URL, "?")
		checkQuery(".auth.url", query)
	}
}
