package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

const maskedSecret = "is the mask that `quorate config print` shows instead of a secret"

// checkMaskedSecrets reports values that were printed as a mask, because applying them would replace
// the secrets. In a replica's own file they cause only a warning, so that the replica still starts.
func (l *loader) checkMaskedSecrets(path string, r *Rule) {
	report := func(key string) {
		if l.sent {
			l.addError(key, maskedSecret, "restore the secret")
		} else {
			l.warn(key, maskedSecret+"; restore the secret")
		}
	}
	checkValues := func(key string, values map[string]string) {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if values[name] == "*" && fsm.IsSecretName(name) {
				report(joinPath(path+key, name))
			}
		}
	}
	checkValues(".request_headers.set", r.RequestHeaders.Set)
	checkValues(".request_headers.add", r.RequestHeaders.Add)
	checkValues(".ajp_attributes", r.AJPAttributes)
	for i, edit := range r.RequestHeaders.Edit {
		if edit.Replacement == "*" && fsm.IsSecretName(edit.Name) {
			report(indexPath(path+".request_headers.edit", i) + ".replacement")
		}
	}
	checkQuery := func(key, query string) {
		for parameter := range strings.SplitSeq(query, "&") {
			if name, masked := strings.CutSuffix(parameter, "=*"); masked && fsm.IsSecretName(name) {
				report(path + key)
				return
			}
		}
	}
	checkQuery(".rewrite_query", r.RewriteQuery.Value)
	if r.Auth != nil {
		_, query, _ := strings.Cut(r.Auth.URL, "?")
		checkQuery(".auth.url", query)
	}
}
