package control_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
)

func TestDryRunReportsUnusableFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	for name, text := range map[string]string{"valid": "Bearer 7fd2\n", "two-lines": "hunter\nhunter\n"} {
		if err := os.WriteFile(file(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := servertest.Start(t, "traffic.allowed_directories="+dir)
	const header = "request_header_files: {X-Key: %q}"
	for _, c := range []struct{ rule, file, key string }{
		{header, file("valid"), ""},
		{header, file("missing"), "request_header_files.X-Key"},
		{header, file("two-lines"), "request_header_files.X-Key"},
		{header, filepath.Join(t.TempDir(), "not-allowed"), "request_header_files.X-Key"},
		{"auth: {type: basic, file: %q}", file("missing"), "auth.file"},
		{"auth: {type: forward, url: 'https://127.0.0.1:1/', ca_file: %q}", file("valid"), "auth.ca_file"},
		{"action: files, root: %q", file("missing"), "root"},
	} {
		rule := fmt.Sprintf(c.rule, c.file)
		var plan api.Settings
		s.Call(t, "POST /api/v1/settings?dry_run=true", "shared: {rules: [{"+rule+"}]}").Decode(t, http.StatusOK, &plan)
		if c.key == "" {
			if len(plan.Unmet) > 0 {
				t.Errorf("%s: %q", rule, plan.Unmet)
			}
		} else if len(plan.Unmet) != 1 || !strings.Contains(plan.Unmet[0], "shared.rules[0]."+c.key) || strings.Contains(plan.Unmet[0], "hunter") {
			t.Errorf("%s: got %q, want one item for %s without the file's contents", rule, plan.Unmet, c.key)
		}
	}
}
