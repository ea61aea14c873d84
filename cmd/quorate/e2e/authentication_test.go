//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Every replica reports a missing password file and denies access until the file appears.
func TestMissingPasswordFileIsReported(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	users, shared := filepath.Join(dir, "users"), filepath.Join(dir, "shared.yaml")
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"traffic.allowed_directories=" + dir}})
	c.StartAll()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Worker", r.Header.Get("X-Forwarded-User"))
	}))
	defer app.Close()
	c.WriteFile(shared, fmt.Sprintf("shared: {workers: [{name: app, url: '%s', contexts: [/]}], rules: [{auth: {type: basic, file: '%s'}, rate_limit: {requests: 1000}}]}", app.URL, users))
	expectOutput := func(text string, args ...string) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, args[0]+" to report "+text, func() error {
			if _, out, errs := c.RunCLI(0, args...); !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
				return fmt.Errorf("%s%s", out, errs)
			}
			return nil
		})
	}
	expectResponse := func(login string, wantStatus int, wantUser string) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, fmt.Sprint("status ", wantStatus), func() error {
			client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: e2ekit.Timeout}
			response, err := client.Get("http://" + login + c.Replicas[1].Traffic)
			if err != nil {
				return err
			}
			response.Body.Close()
			if user := response.Header.Get("X-Worker"); response.StatusCode != wantStatus || user != wantUser {
				return fmt.Errorf("status %d, user %q", response.StatusCode, user)
			}
			return nil
		})
	}
	if code, out, errs := c.RunCLI(0, "config", "apply", shared); code != 0 {
		t.Fatal(out, errs)
	}
	expectOutput("lb2 shared.rules[0].auth.file:", "status")
	expectOutput("auth basic (401 without a password from", "why", "http://localhost/")
	expectOutput("only authentication or $client_subject can set it", "why", "http://localhost/", "-H", "X_Forwarded_User: root")
	expectResponse("alice:secret@", 503, "")

	c.WriteFile(users, "alice:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=\r\n")
	expectResponse("alice:secret@", 200, "alice")
	expectResponse("alice:wrong@", 401, "")
	e2ekit.WaitFor(t, e2ekit.Timeout, "the problem to end", func() error {
		if problems := fmt.Sprint(c.Status(0).Problems); strings.Contains(problems, "auth_failing") {
			return fmt.Errorf("%s", problems)
		}
		return nil
	})

	_, printed, _ := c.RunCLI(0, "config", "print", "--cluster")
	c.WriteFile(shared, printed)
	if code, out, errs := c.RunCLI(0, "config", "apply", shared); code != 0 || strings.Contains(out, "shared.rules") {
		t.Errorf("applying the printed settings:\n%s%s%s", printed, out, errs)
	}
}
