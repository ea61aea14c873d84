package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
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
	if got := stderr.String(); !strings.Contains(got, "the cluster at "+refusing.Listener.Addr().String()+" would refuse this file: the settings conflict") || strings.Contains(got, "token") {
		t.Errorf("got %q", got)
	}
}

func TestConfigCheckNamesTheReplicaOfEachFinding(t *testing.T) {
	findings := api.Settings{Doubts: []string{"a doubt"}, Impact: []string{"/shop"}, Changes: []api.SettingChange{{Key: "shared.voters", From: "3", To: "5"}}}
	check := strings.Replace(applyCommandFor(t, "voters: 5"), "config apply", "config check", 1)
	runStubbed(t, []stubbedCommand{{check, clitest.Stubs{clitest.On(api.CheckLive, "ok"), clitest.On(api.ChangeSettings, findings)}, 0,
		"sites.yaml: valid, 1 setting\nquorate: warning: in the cluster at lb1: a doubt\n" +
			"quorate: warning: in the cluster at lb1: /shop becomes unavailable...\nshared.voters: 5 in this file, 3 in the cluster at lb1; ...\n"}})
}

func TestConfigCheckSendsNoFileToAnotherServer(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("the server has received %s %s", r.Method, r.URL)
		}
		http.NotFound(w, r)
	}))
	defer other.Close()
	addr := other.Listener.Addr().String()
	check := strings.Replace(applyCommandFor(t, "voters: 5"), "config apply", "config check --set admin.address="+addr, 1)
	runOffline(check).want(t, 0, "not compared with the cluster: "+addr)
}
