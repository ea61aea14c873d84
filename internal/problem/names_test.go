package problem

import (
	"regexp"
	"testing"
)

func TestFillReplacesPlaceholdersInCommands(t *testing.T) {
	for _, c := range []struct {
		names        Names
		advice, want string
	}{
		{Names{}, "Run `quorate hold WORKER --context PATH`.", "Run `quorate hold WORKER --context PATH`."},
		{Names{Context: "/a"}, "PATH: `quorate hold WORKER --context PATH`", "PATH: `quorate hold WORKER --context /a`"},
		{Names{Worker: "a b;c", Context: "/$x"}, "`quorate hold WORKER --context PATH`", "`quorate hold 'a b;c' --context '/$x'`"},
		{Names{Worker: "-w", Context: "/a"}, "`quorate hold WORKER --context PATH`", "`quorate hold --context /a -- -w`"},
		{Names{Context: "/a"}, "`quorate requests --context PATH --in-flight`", "`quorate requests --context /a --in-flight`"},
		{Names{Worker: "a`b"}, "`quorate workers remove WORKER`", "`quorate workers remove WORKER`"},
		{Names{Context: "/a b", Alias: "a.example"}, "`quorate why URL`", "`quorate why http://a.example/a%20b`"},
		{Names{Context: "/a", Alias: "*"}, "`quorate why URL`", "`quorate why /a`"},
		{Names{Context: "/", Alias: "a.example", Application: "a.example/"}, "`quorate hold --context PATH`", "`quorate hold --context a.example/`"},
		{Names{Worker: "w1", HeldWorker: "w2", HeldContext: "/a"}, "`quorate release WORKER`", "`quorate release w2 --context /a`"},
	} {
		if got := c.names.Fill(c.advice); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.names, got, c.want)
		}
	}
}

// FILE is the only placeholder that may remain, because a replica does not report its file's name.
func TestEveryPlaceholderCanBeFilled(t *testing.T) {
	names := Names{Replica: "lb1", Worker: "w1", Context: "/shop", Alias: "a.example"}
	placeholder := regexp.MustCompile(`\b[A-Z]{2,}\b`)
	for _, k := range withCauses() {
		for _, command := range regexp.MustCompile("`quorate [^`]*`").FindAllString(names.Fill(k.Markdown(true)), -1) {
			if left := placeholder.FindString(command); left != "" && left != "FILE" {
				t.Errorf("%s: %s", k.Code, command)
			}
		}
	}
}
