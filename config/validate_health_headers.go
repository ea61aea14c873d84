package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// maxHealthHeaders is the maximum size of a health check's headers, in bytes. It leaves half of an
// AJP packet for the rest of the request.
const maxHealthHeaders = 4 << 10

// ruleVariable finds a variable that the header values of rules can contain.
var ruleVariable = regexp.MustCompile(`\$\{?(client_ip|host|request_id|scheme)\b\}?`)

// checkHealthHeaders validates the headers at path of a health check, whose Host header is set by hostKey.
func (l *loader) checkHealthHeaders(path, hostKey string, headers map[string]string) {
	size, seen := 0, map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		at := joinPath(path, name)
		lower := strings.ToLower(name)
		value := headers[name]
		switch err := ruletext.CheckRequestHeader(ruletext.Set, name); {
		case err != nil:
			l.addError(at, err.Error(), "")
		case lower == "host":
			l.addError(at, "has its own setting", "set "+hostKey)
		case seen[lower]:
			l.addError(at, "is set twice (header names are case-insensitive)", "")
		case strings.ContainsFunc(value, func(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }):
			l.addError(at, "must not contain control characters", "")
		}
		if found := ruleVariable.FindString(value); found != "" {
			l.warn(at, found+" is sent literally, because health checks have no variables")
		}
		seen[lower] = true
		size += len(name) + len(value) + len(": \r\n")
	}
	if size > maxHealthHeaders {
		l.addError(path, "must be at most 4 KiB in total", "")
	}
}
