package e2ekit

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

// WantOutput runs a command, and checks its exit code and that its output contains each text.
func (c *Cluster) WantOutput(command string, code int, texts ...string) {
	c.T.Helper()
	got, stdout, stderr := c.RunCLI(0, strings.Fields(command)...)
	for _, text := range append(texts, "") {
		if got != code || !strings.Contains(stdout+stderr, text) {
			c.T.Fatalf("%s: exit code %d, want %d and %q:\n%s%s", command, got, code, text, stdout, stderr)
		}
	}
}

// AwaitCLI waits until a command exits with the given code and prints all of the given texts.
func AwaitCLI(t *testing.T, c *Cluster, command string, code int, texts ...string) {
	t.Helper()
	WaitFor(t, Timeout, "quorate "+command, func() error {
		got, out, errs := c.RunCLI(0, strings.Fields(command)...)
		ok := got == code
		for _, text := range texts {
			ok = ok && strings.Contains(out+errs, text)
		}
		if !ok {
			return fmt.Errorf("want exit code %d and %q, got %d:\n%s%s", code, texts, got, out, errs)
		}
		return nil
	})
}

// WaitStatusOutput waits until `quorate status` for replica i exits with the given code and its
// output has a line starting with each of the given prefixes.
func (c *Cluster) WaitStatusOutput(i, code int, lines ...string) {
	c.T.Helper()
	WaitFor(c.T, Timeout, "the right words", func() error {
		got, out, complaints := c.RunCLI(i, "status")
		for _, l := range lines {
			if got != code || !strings.Contains("\n"+out, "\n"+l) {
				return fmt.Errorf("exit %d, want %d and %q:\n%s%s", got, code, l, out, complaints)
			}
		}
		return nil
	})
}

// WriteShared writes a file with a shared section, and returns its name.
func (c *Cluster) WriteShared(format string, args ...any) string {
	file := filepath.Join(c.T.TempDir(), "shared.yaml")
	c.WriteFile(file, "shared: {"+fmt.Sprintf(format, args...)+"}\n")
	return file
}

// BaseIndex returns the index that a dry run prints.
func (c *Cluster) BaseIndex() string {
	var would api.Settings
	_, out, _ := c.RunCLI(0, "config", "apply", c.WriteShared(""), "--dry-run", "-o", "json")
	c.Must(json.Unmarshal([]byte(out), &would))
	return fmt.Sprint(would.BaseIndex)
}
