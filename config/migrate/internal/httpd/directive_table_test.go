package httpd

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// docs/migration-reference.md must list every directive that is converted or reported as a manual step.
func TestDirectivesAreDocumented(t *testing.T) {
	text, err := os.ReadFile("../../../../docs/migration-reference.md")
	if err != nil {
		t.Fatal(err)
	}
	reported := map[string]bool{}
	for _, word := range regexp.MustCompile(`[A-Za-z0-9]+`).FindAllString(string(text), -1) {
		reported[strings.ToLower(word)] = true
	}
	checked := 0
	for name := range directiveHandlers() {
		b := result.New("")
		body := []*source.Directive{{File: "x", Line: 1, Name: "Listen", Args: []string{"80"}}, {File: "x", Line: 2, Name: name, Args: []string{"On"}}}
		Convert(b, source.NewTree(fstest.MapFS{}, ""), &source.Directive{Section: true, Body: body})
		r, err := b.Result()
		if err != nil {
			t.Fatal(err)
		}
		for _, i := range r.Items {
			if i.Directive != name || i.Kind == result.Needless || verified()[name].needless {
				continue
			}
			checked++
			if !reported[name] {
				t.Errorf("%s is not in docs/migration-reference.md; it becomes %c %s", name, i.Kind, i.Path)
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d directives were looked for", checked)
	}
}

func TestEveryHandlerIsVerifiedSomewhere(t *testing.T) {
	handlers := directiveHandlers()
	for name := range handlers {
		if verified()[name].contexts == "" {
			t.Errorf("%s has a handler, but no row in verified.txt", name)
		}
	}
	for name := range verified() {
		if handlers[name] == nil && !strings.HasPrefix(name, "jk") && !strings.Contains(strings.ToLower(verifiedText), "<"+name) {
			t.Errorf("%s has a row in verified.txt, but no handler", name)
		}
	}
}
