package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestConfigCheckReportsAFailedComparison(t *testing.T) {
	t.Parallel()
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			http.Error(w, `{"error": "no_quorum", "detail": "there is no leader"}`, http.StatusServiceUnavailable)
		}
	}))
	check := strings.Replace(applyCommandFor(t, "no_context_status: 410"), "config apply", "config check --set admin.address="+refusing.Listener.Addr().String(), 1)
	runCheck := func() commandResult {
		var stdout, stderr strings.Builder
		code := run(strings.Fields(check), strings.NewReader(""), &stdout, &stderr)
		return commandResult{check, code, stdout.String(), stderr.String()}
	}
	runCheck().want(t, 0, "valid", "not compared with the cluster", "there is no leader", "config apply --dry-run")
	refusing.Close()
	if result := runCheck(); result.stderr != "" {
		t.Errorf("without a replica: %s", result.stderr)
	}
}

func TestConfigCheckReportsARefusalAsSuch(t *testing.T) {
	t.Parallel()
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			http.Error(w, `{"code": "refused", "error": "refused", "detail": "the settings conflict"}`, http.StatusConflict)
		}
	}))
	defer refusing.Close()
	check := strings.Replace(applyCommandFor(t, "no_context_status: 410"), "config apply", "config check --set admin.address="+refusing.Listener.Addr().String(), 1)
	var stdout, stderr strings.Builder
	run(strings.Fields(check), strings.NewReader(""), &stdout, &stderr)
	if got := stderr.String(); !strings.Contains(got, "the cluster would refuse this file") || strings.Contains(got, "token") {
		t.Errorf("got %q", got)
	}
}
