package console

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/shelltest"
)

// The dialog's JavaScript must quote user input so that a shell sees the same arguments as with the
// server's quoting (textfmt.CommandLine).
func TestScriptQuotesLikeTheServer(t *testing.T) {
	node, err := exec.LookPath("node")
	if err != nil {
		t.Skip("node is not installed")
	}
	script, err := os.ReadFile("action_dialog.js")
	if err != nil {
		t.Fatal(err)
	}
	names := append(slices.Clone(shelltest.Names), "it's", "two\nlines")
	encoded, _ := json.Marshal(names)
	functions := regexp.MustCompile(`(?ms)^function shell\w+\(.*?^}$`).FindAllString(string(script), -1)
	out, err := exec.Command(node, "-e", strings.Join(functions, "\n")+
		"\nconsole.log(JSON.stringify("+string(encoded)+".map(name => shellArguments([['', name], ['--reason', name]]))))").Output()
	var lines []string
	if err != nil || json.Unmarshal(out, &lines) != nil || len(lines) != len(names) {
		t.Fatalf("%v: %s", err, out)
	}
	for i, name := range names {
		want := shelltest.Words(t, textfmt.Command("quorate").Operands(name).Flag("--reason", name).String())
		if got := shelltest.Words(t, "quorate"+lines[i]); !slices.Equal(got, want) {
			t.Errorf("%s: sh reads %q, want %q", lines[i], got, want)
		}
	}
}
