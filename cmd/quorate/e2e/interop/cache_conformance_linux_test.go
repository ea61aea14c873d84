//go:build check

package interop

import (
	"encoding/json"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

const (
	requiredCacheTests  = 157
	minPassedCacheTests = 125
)

// knownCacheFailures lists the required tests of http-cache-tests that fail, or that depend on a test that fails.
var knownCacheFailures = []struct {
	reason string
	tests  []string
}{
	{"Error responses are never stored, and these tests depend on a stored one.", []string{
		"status-400-stale", "status-404-stale", "status-410-stale", "status-499-stale", "status-500-stale",
		"status-502-stale", "status-503-stale", "status-504-stale", "status-599-stale", "status-599-must-understand",
	}},
	{"A response that sets a cookie is never stored.", []string{
		"headers-store-Set-Cookie", "headers-store-Set-Cookie2",
		"304-etag-update-response-Set-Cookie", "304-etag-update-response-Set-Cookie2",
	}},
	{"A request with Range bypasses the cache.", []string{"partial-use-headers"}},
	{"quorate responds with 502 to an unknown transfer coding.", []string{"headers-store-Transfer-Encoding"}},
	{"The server sends more bytes than its Content-Length states, so the response is not stored.", []string{
		"headers-store-Content-Length", "304-etag-update-response-Content-Length",
	}},
	{"quorate correctly responds with 502, but the test requires a header of the server, which has disconnected.", []string{
		"stale-close-must-revalidate", "stale-close-proxy-revalidate", "stale-close-no-cache", "stale-close-s-maxage=2",
	}},
	{"A list in Age counts as invalid, so the response is not stored.", []string{"age-parse-prefix"}},
	{"The test rejects two lines of Age: 0, but RFC 9111, section 5.1, uses the first.", []string{"age-parse-dup-0-twoline"}},
}

func TestCheckCacheConformance(t *testing.T) {
	if !e2ekit.RunInNamespaces(t) { // the package's server listens on all interfaces
		return
	}
	e2ekit.RunCommand(t, "ip", "link", "set", "lo", "up")
	directory := findCacheTests(t)
	server := startCacheTestServer(t, directory)
	c, _, _ := e2ekit.StartStandalone(t)
	shared := c.WriteShared(`rules: [{cache: true}], workers: [{name: tests, url: "http://%s", contexts: [/]}]`, server)
	c.WantOutput("config apply "+shared, 0)

	failures := runCacheTests(t, directory, "http://"+c.Replicas[0].Traffic)
	if len(failures) != requiredCacheTests {
		t.Fatalf("%d required tests have run, want %d", len(failures), requiredCacheTests)
	}
	maps.DeleteFunc(failures, func(_, failure string) bool { return failure == "" })
	passed := requiredCacheTests - len(failures)
	t.Logf("%d of %d required tests pass", passed, requiredCacheTests)
	if passed < minPassedCacheTests {
		t.Errorf("want at least %d", minPassedCacheTests)
	}
	for _, known := range knownCacheFailures {
		for _, id := range known.tests {
			if failures[id] == "" {
				t.Errorf("%s passes, so remove it from the known failures. Its reason was: %s", id, known.reason)
			}
			delete(failures, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(failures)) {
		t.Errorf("%s: %s", id, failures[id])
	}
}

// findCacheTests returns the directory of npm's http-cache-tests.
func findCacheTests(t *testing.T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	appserver.Must(t, err)
	directory := filepath.Join(cache, "quorate", "http-cache-tests-0.4.5")
	if _, err := os.Stat(directory); err != nil {
		t.Fatalf("%v: run `.ci/install check`", err)
	}
	return directory
}

// startCacheTestServer starts the origin server of the tests, and returns its address.
func startCacheTestServer(t *testing.T, directory string) string {
	t.Helper()
	const port = "8000" // the network namespace is new, so the port is free
	cmd := exec.Command("node", "server/server.mjs")
	cmd.Dir = directory
	cmd.Env = append(os.Environ(), "npm_config_protocol=http", "npm_config_port="+port,
		"npm_config_pidfile="+filepath.Join(t.TempDir(), "server.pid"))
	server := appserver.StartProcess(t, "the server of http-cache-tests", cmd)
	address := net.JoinHostPort("127.0.0.1", port)
	e2ekit.WaitFor(t, e2ekit.Timeout, server.Name, func() error {
		server.MustRun()
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return address
}

// runCacheTests returns the failure of each required test, or "" for a test that has passed.
func runCacheTests(t *testing.T, directory, url string) (failures map[string]string) {
	t.Helper()
	script := filepath.Join(e2ekit.Root, "cmd/quorate/e2e/interop/testdata/http-cache-tests.mjs")
	cmd := exec.CommandContext(t.Context(), "node", script, directory, url)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("the client of http-cache-tests: %v\n%s", err, &stderr)
	}
	appserver.Must(t, json.Unmarshal(out, &failures))
	return failures
}
