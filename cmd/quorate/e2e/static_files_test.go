//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/e2ekit"
)

// A root is served only after the replica's own file allows it, and never gives access to the files
// of the configuration.
func TestStaticFilesFollowAllowedDirectories(t *testing.T) {
	t.Parallel()
	root, page := t.TempDir(), strings.Repeat("<p>A page.</p>\n", 200)
	secret := filepath.Join(root, "ajp-secret.txt")
	if err := errors.Join(os.WriteFile(secret, []byte("secret\n"), 0o600), os.WriteFile(filepath.Join(root, "index.html"), []byte(page), 0o644)); err != nil {
		t.Fatal(err)
	}
	c, _, _ := e2ekit.StartStandalone(t, "upstream.ajp.secret_file="+secret)
	r, rules := c.Replicas[0], filepath.Join(t.TempDir(), "rules.yaml")
	c.Must(errors.Join(os.Link(r.File, filepath.Join(root, "quorate.yaml")), os.Link(r.AccessLog, filepath.Join(root, "access.log"))))
	c.WriteFile(rules, fmt.Sprintf("shared: {rules: [{action: files, root: %q, compress: true}]}", root))
	wantOutput := func(want string, args ...string) {
		t.Helper()
		if _, stdout, stderr := c.RunCLI(0, args...); !strings.Contains(strings.Join(strings.Fields(stdout+stderr), " "), want) {
			t.Errorf("%s: want %q in\n%s%s", args, want, stdout, stderr)
		}
	}
	get := func(path string, status int) (*http.Response, string) {
		t.Helper()
		resp, err := http.Get("http://" + r.Traffic + path)
		c.Must(err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if resp.StatusCode != status || err != nil {
			t.Errorf("%s: got %s (%v), want %d", path, resp.Status, err, status)
		}
		return resp, string(body)
	}
	awaitProblem := func(want bool) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, "the status", func() error {
			if list := localcluster.Problems(c.Status(0).Problems); strings.Contains(list, problem.RootUnusable) != want {
				return errors.New("problems: " + list)
			}
			return nil
		})
	}

	wantOutput("is not under traffic.allowed_directories", "config", "apply", rules)
	awaitProblem(true)
	get("/", 404)
	wantOutput("not under a directory that traffic.allowed_directories lists", "why", "/")

	reloadWith(c, fmt.Sprintf("traffic:\nallowed_directories: [%q]", root))
	if resp, body := get("/", 200); body != page || !resp.Uncompressed {
		t.Errorf("got %d bytes with %v", len(body), resp.Header)
	}
	awaitProblem(false)
	for _, path := range []string{"/ajp-secret.txt", "/quorate.yaml", "/access.log"} {
		get(path, 404)
	}
	wantOutput("index.html: 3000 bytes, text/html result 200, file ", "why", "/")
	wantOutput("configuration or secrets result 404, no file is served", "why", "/ajp-secret.txt")
	e2ekit.WaitFor(t, e2ekit.Timeout, "the metrics and the access log", func() error {
		log, _ := os.ReadFile(r.AccessLog)
		if n := c.Metric(0, "quorate_file_responses_total"); n != 5 || c.Metric(0, "quorate_compression_input_bytes_total") != 3000 || !strings.Contains(string(log), "static files: belongs to") {
			return fmt.Errorf("%v responses, and this log:\n%s", n, log)
		}
		return nil
	})
}
