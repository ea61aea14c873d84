package bystander

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

type violationKind string

const (
	failed  violationKind = "failed"
	moved   violationKind = "moved"
	stalled violationKind = "stalled"
	leaked  violationKind = "leaked"
)

type violation struct {
	kind   violationKind
	detail string
}

func violationf(kind violationKind, format string, args ...any) *violation {
	return &violation{kind, fmt.Sprintf(format, args...)}
}

// Tags have a fixed length, so that a truncated one is not mistaken for another.
var tagPattern = regexp.MustCompile(`tag-\d\d`)

const disturberTag = "tag-99"

// checkTags returns a violation if text contains any tag but the recipient's own.
func checkTags(own, text string) *violation {
	for _, tag := range tagPattern.FindAllString(text, -1) {
		if tag != own {
			return violationf(leaked, "%s received %s", own, tag)
		}
	}
	return nil
}

// checkResponse returns the most serious violation in the response to q, or nil.
func checkResponse(c *client, q request, got response) *violation {
	if v := checkTags(c.tag, got.text()); v != nil {
		return v
	}
	content, err := got.content(c.protocol)
	if err != nil {
		return violationf(failed, "%v", err)
	}
	worker, echo, _ := strings.Cut(strings.TrimPrefix(content, "."), " ") // a download starts with a dot
	switch {
	case echo != c.tag+" "+q.body:
		return violationf(failed, "wrong body of %d bytes: %.100q", len(content), content)
	case worker != c.worker:
		return violationf(moved, "served by %s", worker)
	case !slices.Equal(got.header["Set-Cookie"], []string{"user=" + c.tag}):
		return violationf(failed, "wrong cookies: %q", got.header["Set-Cookie"])
	}
	return nil
}
