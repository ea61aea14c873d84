package client

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/quorate/quorate/internal/textfile"
)

// tokensLine matches a line of admin.tokens_file: the name, role and hash of a token, and possibly its balancer.
var tokensLine = regexp.MustCompile(`^\S+ (view|deploy|drain|admin) [0-9a-fA-F]{64}( balancer=\S+)?$`)

// readToken reads a file that must contain one token and nothing else. Errors include the line
// number.
func readToken(file string) (token string, err error) {
	text, err := textfile.Text(file)
	if err != nil {
		return "", err
	}
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		line = strings.TrimSpace(line)
		reason := ""
		switch name, _, _ := strings.Cut(line, " "); {
		case line == "":
			continue
		case token != "":
			reason = "unexpected second line: the file must contain only the token"
		case strings.EqualFold(name, "Authorization:") || strings.EqualFold(name, "Bearer"):
			reason = "found an HTTP header: the file must contain only the token"
		case tokensLine.MatchString(line):
			reason = "this line belongs in admin.tokens_file: the file must contain the token itself, which `quorate tokens generate` prints first"
		case strings.ContainsFunc(line, unicode.IsControl):
			reason = "a token cannot contain control characters"
		}
		if reason != "" {
			return "", fmt.Errorf("%s:%d: %s", file, n, reason)
		}
		token = line
	}
	if token == "" {
		return "", errors.New(file + ": the file contains no token")
	}
	return token, nil
}
