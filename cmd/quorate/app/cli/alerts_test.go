package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

func TestAlertsReferToExistingCommands(t *testing.T) {
	text, err := os.ReadFile("../../../../deploy/monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	root := rootCommand(&cmdutil.Globals{Stdout: new(strings.Builder), Stderr: new(strings.Builder)})
	told := regexp.MustCompile("`quorate ([^`]+)`").FindAllSubmatch(text, -1)
	for _, m := range told {
		c, rest, err := root.Find(strings.Fields(string(m[1])))
		if err == nil {
			err = c.ParseFlags(rest)
		}
		if err == nil {
			err = c.ValidateArgs(c.Flags().Args())
		}
		if err != nil || c == root {
			t.Errorf("quorate %s: %v", m[1], err)
		}
	}
	if len(told) == 0 {
		t.Error("no alert tells a command")
	}
}
