package config

import (
	"strings"

	"github.com/quorate/quorate/fsm"
)

const maskedSecret = "is the mask that `quorate config print` shows instead of a secret"

// IsMaskedSecret reports whether the error is about a value that is the mask of a secret.
func (e Error) IsMaskedSecret() bool { return e.Rule == maskedSecret }

// reportMask reports a value that was printed as a mask, because applying it would replace the
// secret. In a replica's own file it causes only a warning, so that the replica still starts.
func (l *loader) reportMask(path string) {
	if l.sent {
		l.addError(path, maskedSecret, "restore the secret")
	} else {
		l.warn(path, maskedSecret+"; restore the secret")
		at, value := l.cfg.sourceOf(path)
		l.cfg.masks = append(l.cfg.masks, Error{at.place, path, value, maskedSecret, "restore the secret", at.order})
	}
}

// checkMaskedValues reports the masks in a map of headers or attributes.
func (l *loader) checkMaskedValues(path string, values map[string]string) {
	for _, name := range sortedNames(values) {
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
	l.checkMaskedURL(path+".to", r.To)
	l.checkMaskedQuery(path+".rewrite_query", r.RewriteQuery.Value)
	if r.Auth != nil {
		l.checkMaskedURL(path+".auth.url", r.Auth.URL)
		l.checkMaskedURL(path+".auth.sign_in_url", r.Auth.SignInURL)
	}
	for i, c := range r.When {
		if c.Field == "query" {
			condition := indexPath(path+".when", i)
			l.checkMaskedQuery(condition+".equals", c.Equals)
			l.checkMaskedQueryPattern(condition+".regex", c.Regex)
		}
	}
}

func (l *loader) checkMaskedURL(path, url string) {
	url, fragment, _ := strings.Cut(url, "#")
	if strings.Contains(url, "//*@") {
		l.reportMask(path)
		return
	}
	base, query, _ := strings.Cut(url, "?")
	lists := []string{query, fragment}
	for segment := range strings.SplitSeq(base, "/") {
		_, parameters, _ := strings.Cut(segment, ";")
		lists = append(lists, parameters)
	}
	l.checkMaskedQuery(path, strings.Join(lists, "&"))
}

func (l *loader) checkMaskedQuery(path, query string) {
	for parameter := range strings.SplitSeq(query, "&") {
		if name, masked := strings.CutSuffix(parameter, "=*"); masked && fsm.IsSecretName(name) {
			l.reportMask(path)
			return
		}
	}
}

// checkMaskedQueryPattern reports a \* in the value of a parameter whose name suggests a secret. It
// replaces each \* with a marker, and tests whether masking hides one.
func (l *loader) checkMaskedQueryPattern(path, pattern string) {
	const marker = "\x00\x00"
	marked := fsm.Condition{Field: "query", Regex: strings.ReplaceAll(pattern, `\*`, marker)}
	if strings.Count(marked.Redacted().Regex, marker) < strings.Count(pattern, `\*`) {
		l.reportMask(path)
	}
}
