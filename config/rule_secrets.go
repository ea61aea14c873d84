package config

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

const maskedSecret = "is the mask that a printed configuration shows instead of a secret"

// IsMaskedSecret reports whether the error is about a value that is the mask of a secret.
func (e Error) IsMaskedSecret() bool { return e.Rule == maskedSecret }

// reservedMasksSchema is the schema version whose masks are invalid as values. Releases have accepted an asterisk
// in the places that later versions mask, so only a cluster that has a secret there can refuse it.
const reservedMasksSchema = 7

// isMaskReserved reports whether an asterisk is invalid as the value for a name.
func isMaskReserved(name string) bool {
	return fsm.Condition{Header: name, Equals: "value"}.RedactedInSchema(reservedMasksSchema).Equals == "*"
}

// checkAsterisk checks an asterisk that is the value for a name.
func (l *loader) checkAsterisk(path, name string) {
	if isMaskReserved(name) {
		l.reportMask(path)
	} else {
		l.warnAboutPossibleMask(path)
	}
}

func (l *loader) warnAboutPossibleMask(path string) {
	l.warn(path, "has a literal *; if you copied it from a printed configuration, restore the secret that it masks")
}

// reportMask reports a value that was printed as a mask, because applying it would replace the
// secret.
func (l *loader) reportMask(path string) { l.refuseChange(path, maskedSecret, "restore the secret") }

// checkMaskedValues reports the masks in a map of headers or attributes.
func (l *loader) checkMaskedValues(path string, values map[string]string) {
	for _, name := range sortedNames(values) {
		if values[name] == "*" {
			l.checkAsterisk(joinPath(path, name), name)
		}
	}
}

// checkMaskedSecrets reports the masks in a rule.
func (l *loader) checkMaskedSecrets(path string, r *Rule) {
	l.checkMaskedValues(path+".request_headers.set", r.RequestHeaders.Set)
	l.checkMaskedValues(path+".request_headers.add", r.RequestHeaders.Add)
	l.checkMaskedValues(path+".ajp_attributes", r.AJPAttributes)
	for i, edit := range r.RequestHeaders.Edit {
		if edit.Replacement == "*" {
			l.checkAsterisk(indexPath(path+".request_headers.edit", i)+".replacement", edit.Name)
		}
	}
	l.checkMaskedURL(path+".to", r.To)
	l.checkMaskedURL(path+".rewrite_path", r.RewritePath)
	l.checkMaskedQuery(path+".rewrite_query", r.RewriteQuery.Value)
	if r.Body == "*" {
		l.warnAboutPossibleMask(path + ".body")
	}
	if r.Auth != nil {
		l.checkMaskedValues(path+".auth.request_headers", r.Auth.RequestHeaders)
		l.checkMaskedURL(path+".auth.url", r.Auth.URL)
		l.checkMaskedURL(path+".auth.sign_in_url", r.Auth.SignInURL)
	}
	for i, c := range r.When {
		condition, name := indexPath(path+".when", i), c.Header+c.Cookie+c.Query
		if c.Equals == "*" && !isMaskReserved(name) { // a reserved one makes the condition invalid
			l.checkAsterisk(condition+".equals", name)
		}
		if strings.HasPrefix(c.Regex, fsm.MaskedPattern+"(?P<") {
			l.warnAboutPossibleMask(condition + ".regex")
		}
		if c.Field == "query" {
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
	l.checkMaskedQuery(path, query+"&"+fragment)
	for segment := range strings.SplitSeq(base, "/") {
		_, parameters, _ := strings.Cut(segment, ";")
		if len(namesWithAsterisk(parameters)) > 0 {
			l.warnAboutPossibleMask(path)
			return
		}
	}
}

func (l *loader) checkMaskedQuery(path, query string) {
	switch names := namesWithAsterisk(query); {
	case slices.ContainsFunc(names, isMaskReserved):
		l.reportMask(path)
	case len(names) > 0:
		l.warnAboutPossibleMask(path)
	}
}

// namesWithAsterisk returns the names of the parameters whose value is an asterisk.
func namesWithAsterisk(query string) (names []string) {
	for parameter := range strings.SplitSeq(query, "&") {
		if name, hasAsterisk := strings.CutSuffix(parameter, "=*"); hasAsterisk {
			names = append(names, name)
		} else if parameter == "*" {
			names = append(names, "")
		}
	}
	return names
}

// checkMaskedQueryPattern reports a \* in the value of a parameter whose name suggests a secret. It
// replaces each \* with a marker, and tests whether masking hides one.
func (l *loader) checkMaskedQueryPattern(path, pattern string) {
	const marker = "\x00\x00"
	marked := fsm.Condition{Field: "query", Regex: strings.ReplaceAll(pattern, `\*`, marker)}
	switch asterisks := strings.Count(pattern, `\*`); {
	case strings.Count(marked.RedactedInSchema(reservedMasksSchema).Regex, marker) < asterisks:
		l.reportMask(path)
	case strings.Count(marked.Redacted().Regex, marker) < asterisks:
		l.warnAboutPossibleMask(path)
	}
}
