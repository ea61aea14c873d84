package observation

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// An observation can quote the URL of a health check, and earlier releases masked fewer of its secrets.
// Replicas copy each other's files byte for byte, so the masks are added when a file is read or exported.

// urlInText matches a path, or a URL after its scheme, without the punctuation that follows it.
var urlInText = regexp.MustCompile(`/\S*[^\s.,:;)"]`)

func maskURLs(text string) string {
	if !strings.Contains(text, "=") {
		return text
	}
	return urlInText.ReplaceAllStringFunc(text, fsm.MaskURLQuery)
}

// maskSecrets masks the secrets in r, and reports whether it had any.
func (r *record) maskSecrets() bool {
	inEvents := maskEvents(r.Events)
	inCheckpoint := r.Checkpoint != nil && maskEvents(r.Checkpoint.Open)
	return inEvents || inCheckpoint
}

func maskEvents(list []event) (changed bool) {
	for i, e := range list {
		list[i].Detail, list[i].Brief = maskURLs(e.Detail), maskURLs(e.Brief)
		changed = changed || list[i] != e
	}
	return changed
}

// maskFile returns the content of a file with its secrets masked. Lines without one stay as they are.
func maskFile(content []byte) []byte {
	masked := make([]byte, 0, len(content))
	for line := range bytes.Lines(content) {
		r, isIntact := parseOutline(line)
		hadSecrets := r.maskSecrets()
		switch {
		case !isIntact:
			masked = append(masked, maskURLs(string(line))...)
		case hadSecrets:
			r, _ = parseRecord(line)
			r.maskSecrets()
			masked = r.appendTo(masked)
		default:
			masked = append(masked, line...)
		}
	}
	return masked
}
