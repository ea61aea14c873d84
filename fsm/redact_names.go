package fsm

import (
	"slices"
	"strconv"
	"strings"
)

// Archived hashes depend on these lists. A further name needs a new masking.
var (
	secretPartsSince5 = []string{"auth", "cookie", "credential", "key", "pass", "secret", "token"}
	secretPartsSince8 = []string{"pswd", "pwd", "signature"}
	// These also occur within harmless words, as sig does in design.
	secretWordsSince8 = []string{"bearer", "cred", "creds", "hmac", "jwt", "otp", "psk", "pw", "sig", "totp"}
)

// IsSecretName guesses from the name of a header, cookie, attribute or parameter whether its value
// is a secret.
func IsSecretName(name string) bool { return latestMasking.isSecretName(name) }

func (m masking) isSecretName(name string) bool {
	if m == maskingAll || hasAnyPart(name, secretPartsSince5) {
		return true
	}
	if m < masking8 {
		return false
	}
	name = decodeName(name)
	return hasAnyPart(name, secretPartsSince5) || hasAnyPart(name, secretPartsSince8) || hasAnyWord(name, secretWordsSince8)
}

func hasAnyPart(name string, parts []string) bool {
	name = Lower(name)
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(name, part) })
}

// hasAnyWord reports whether a name such as X-Url-Sig, url_sig2 or urlSig has one of the words.
func hasAnyWord(name string, words []string) bool {
	const lower, upper = "abcdefghijklmnopqrstuvwxyz", "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	for name != "" {
		rest := strings.TrimLeft(strings.TrimLeft(name, upper), lower)
		word := name[:len(name)-len(rest)]
		if slices.Contains(words, Lower(word)) {
			return true
		}
		name = name[max(1, len(word)):]
	}
	return false
}

// decodeName decodes the valid percent escapes in a name, and keeps the others.
func decodeName(name string) string {
	var out strings.Builder
	for i := 0; i < len(name); i++ {
		c := name[i]
		if c == '%' && i+2 < len(name) {
			if code, err := strconv.ParseUint(name[i+1:i+3], 16, 8); err == nil {
				c = byte(code)
				i += 2
			}
		}
		out.WriteByte(c)
	}
	return out.String()
}
