package result

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

const redacted = "(hidden)"

var (
	// secretName matches the name of a directive, variable or attribute whose value must not be
	// shown.
	secretName = regexp.MustCompile(`(?i)secret|passw|passphrase|securitykey|security-key|credential|clear-text|token|api_?key|private_?key$`)
	// secretPart matches a secret within a value, such as secret=x in a ProxyPass or user:password@
	// in a URL.
	secretPart = regexp.MustCompile(`(?i)\b((?:\w*secret|\w*passw\w*|pass|token)=)\S+|(://[^/@\s:]*:)[^/@\s]+(@)`)
	// secretHeader matches the names of headers that carry credentials.
	secretHeader = regexp.MustCompile(`(?i)^(proxy-)?authorization$|^cookie$|key|token|secret`)
)

// Hide keeps a value out of the report, the warnings and errors.
func (b *Builder) Hide(value string) {
	if value != "" {
		b.hidden = append(b.hidden, value)
	}
}

// HideNamed hides the values of variables whose names suggest a secret.
func (b *Builder) HideNamed(values map[string]string) {
	for name, value := range values {
		if secretName.MatchString(name) {
			b.Hide(value)
		}
	}
}

// IsSecret reports whether the value of a header must be kept secret.
func (b *Builder) IsSecret(header, value string) bool {
	return secretHeader.MatchString(header) || slices.ContainsFunc(b.hidden, func(secret string) bool { return strings.Contains(value, secret) })
}

// displayValue returns the arguments of a directive with secrets redacted, and registers those
// secrets with Hide.
func (b *Builder) displayValue(d *source.Directive) string {
	last := d.Name[strings.LastIndexByte(d.Name, ' ')+1:]
	setsVariable := d.Is("Define") || d.Is("SetEnv")
	setsHeader := d.Is("RequestHeader") || d.Is("Header")
	switch {
	case secretName.MatchString(last) && len(d.Args) > 0:
		for _, a := range d.Args {
			b.Hide(a)
		}
		return redacted
	case setsVariable && secretName.MatchString(d.Arg(0)) && len(d.Args) > 1:
		b.Hide(d.Arg(1))
		return d.Arg(0) + " " + redacted
	case setsHeader && len(d.Args) > 2 && secretHeader.MatchString(d.Arg(1)):
		return d.Arg(0) + " " + d.Arg(1) + " " + redacted
	}
	whole := strings.Join(d.Args, " ")
	if !strings.Contains(whole, "=") && !strings.Contains(whole, "://") {
		return whole // fast path that avoids the regular expression
	}
	for _, a := range d.Args {
		for _, m := range secretPart.FindAllString(a, -1) {
			if _, value, ok := strings.Cut(m, "="); ok {
				b.Hide(value)
			}
		}
	}
	return secretPart.ReplaceAllString(whole, "${1}${2}"+redacted+"${3}")
}

// messageWords are common sample passwords that the notes and warnings also use as ordinary words. Redacting them
// there would garble the message, and the gap would reveal the secret.
var messageWords = []string{"password", "secret", "keystore"}

// newRedactor returns a function that redacts all hidden values in a text. A short value is
// redacted only as a whole word, because it can occur in other words by chance. A value that is one of
// ownWords is redacted only in the places that secretPart matches.
func (b *Builder) newRedactor(ownWords ...string) func(text string) string {
	short := map[string]bool{}
	var pairs []string
	slices.SortFunc(b.hidden, func(x, y string) int { return cmp.Or(len(y)-len(x), strings.Compare(x, y)) }) // longest first, because one secret can contain another
	b.hidden = slices.Compact(b.hidden)
	for _, h := range b.hidden {
		if slices.Contains(ownWords, h) {
			pairs = append(pairs, "="+h, "="+redacted, ":"+h+"@", ":"+redacted+"@")
		} else if len(h) < 6 {
			short[h] = true
		} else {
			pairs = append(pairs, h, redacted)
		}
	}
	long := strings.NewReplacer(pairs...)
	return func(text string) string {
		words := strings.Split(long.Replace(text), " ")
		for i, w := range words {
			if short[w] {
				words[i] = redacted
			}
		}
		return strings.Join(words, " ")
	}
}
