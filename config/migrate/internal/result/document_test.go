package result

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
)

// Comments quote file names and directives, which can contain characters that YAML forbids or
// treats as line breaks.
func TestCommentsCannotBreakTheDocument(t *testing.T) {
	for _, odd := range []string{"\x00", "\x1b[31m", "\x7f", "\xe9", "\u009d", "\ufffe", "\r", "\n", "\u0085", "\u2028"} {
		comment := "größe" + odd + "log: {level: debug}"
		d := newDocument()
		d.Set("shared.failover", "deterministic", comment)
		d.Add("shared.rules", Object("action", "reject"), comment)
		text, err := d.marshal()
		if err == nil {
			_, err = config.LoadSent("test", text)
		}
		if err != nil || strings.Count(string(text), "# größe") != 2 {
			t.Errorf("%q: %v in\n%s", odd, err, text)
		}
	}
}

func TestRulesFromAnOddFileNameAreValidated(t *testing.T) {
	b := &Builder{Doc: newDocument()}
	b.Doc.Add("shared.rules", Object("action", "unknown"), "a\x1b.conf:1")
	if invalid := b.InvalidItems("rules", b.Doc.Get("shared.rules").Content); !invalid[0] {
		t.Errorf("the invalid rule was accepted: %v", b.Items)
	}
}
