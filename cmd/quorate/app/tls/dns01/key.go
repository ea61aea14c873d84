package dns01

import (
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// A Key signs updates with TSIG (RFC 8945).
type Key struct {
	name, algorithm string // canonical, with the final dot
	secret          string // in base64
}

var algorithms = []string{dns.HmacSHA1, dns.HmacSHA224, dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512}

var (
	// The output of BIND's tsig-keygen.
	keyStatement    = regexp.MustCompile(`(?m)^\s*key\s+"?([^\s"{]+)"?\s*\{([^}]*)\}`)
	algorithmOption = regexp.MustCompile(`algorithm\s+"?([^\s";]+)`)
	secretOption    = regexp.MustCompile(`secret\s+"?([^";]+)`)

	// The argument of nsupdate -y. Knot's keymgr prints it as a comment.
	keyLine = regexp.MustCompile(`(?im)^[# \t]*(hmac-[^\s:]+):([^\s:]+):(\S+)\s*$`)
)

// ParseKey reads the content of a key file. An error never quotes the secret.
func ParseKey(text string) (*Key, error) {
	statements := keyStatement.FindAllStringSubmatch(text, -1)
	lines := keyLine.FindAllStringSubmatch(text, -1)
	switch {
	case len(statements) == 1:
		name, options := statements[0][1], statements[0][2]
		algorithm := algorithmOption.FindStringSubmatch(options)
		secret := secretOption.FindStringSubmatch(options)
		if algorithm == nil || secret == nil {
			return nil, errors.New("the key needs an algorithm and a secret")
		}
		// Older tools of BIND print a long secret with a space in it.
		return newKey(name, algorithm[1], strings.Join(strings.Fields(secret[1]), ""))
	case len(statements) == 0 && len(lines) == 1:
		return newKey(lines[0][2], lines[0][1], lines[0][3])
	}
	return nil, errors.New("must contain one TSIG key, as tsig-keygen prints it, or as a line ALGORITHM:NAME:SECRET")
}

func newKey(name, algorithm, secret string) (*Key, error) {
	k := &Key{name: dns.CanonicalName(name), algorithm: dns.CanonicalName(algorithm), secret: secret}
	if !slices.Contains(algorithms, k.algorithm) {
		return nil, fmt.Errorf("the algorithm %q is not supported: generate a key with hmac-sha256", algorithm)
	}
	if _, isName := dns.IsDomainName(k.name); !isName {
		return nil, errors.New("the name of the key must be a domain name")
	}
	if _, err := base64.StdEncoding.DecodeString(secret); err != nil {
		return nil, errors.New("the secret must be in base64")
	}
	return k, nil
}

// withoutDot removes the final dot of a name.
func withoutDot(name string) string { return strings.TrimSuffix(name, ".") }
