package textfmt

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/shelltest"
)

func TestCommandSurvivesPrintingAndShell(t *testing.T) {
	for _, name := range append(slices.Clone(shelltest.Names), "it's", `a"b\c`, "a\nb\n", "a\tb", "\x1b[31m", "\xff") {
		want := []string{"quorate", "hold", name, "--reason", name}
		if name[0] == '-' {
			want = []string{"quorate", "hold", "--reason", name, "--", name}
		}
		line := Lines(Command("quorate", "hold").Operands(name).Flag("--reason", name).Flag("--alias", "").String())
		if got := shelltest.Words(t, line); !slices.Equal(got, want) {
			t.Errorf("%s: sh reads %q, want %q", line, got, want)
		}
	}
	if got := Command("./a=b", "status").String(); got != "'./a=b' status" {
		t.Errorf("a program name that looks like an assignment: %s", got)
	}
}

func TestWrapKeepsCommandsOnOneLine(t *testing.T) {
	command := "`" + Command("mv").Operands("two  spaces", "it's a ` b").String() + "`"
	if got, want := Wrap("now run "+command+", then start", 10), []string{"now run", command + ",", "then start"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := strings.Join(Wrap("one ` alone isn't code", 5), "|"); got != "one `|alone|isn't|code" {
		t.Errorf("an unpaired backtick: %s", got)
	}
}

func TestWordQuotesForShell(t *testing.T) {
	for s, want := range map[string]string{
		"app-1":         "app-1",
		"/shop":         "/shop",
		"":              "''",
		"kernel update": "'kernel update'",
		"it's":          `'it'\''s'`,
		"$(id);`id`":    "'$(id);`id`'",
		"~ops":          "'~ops'",
		"größe":         "'größe'",
	} {
		if got := Word(s); got != want {
			t.Errorf("%q: %s, want %s", s, got, want)
		}
	}
}
