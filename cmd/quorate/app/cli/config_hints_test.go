package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
)

func writeSettings(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "shared.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestConfigApplyExplainsAConcurrentChange(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	var first api.Settings
	runAgainst(s, "config apply -o json", writeSettings(t, "shared: {no_context_status: 410}")).decode(t, &first)
	runAgainst(s, "config apply", writeSettings(t, "shared: {no_context_status: 503}")).want(t, 0)
	runAgainst(s, fmt.Sprint("config apply --if-index ", first.Index), writeSettings(t, "shared: {no_context_status: 404}")).
		want(t, 1, "`quorate config history --addr "+s.Admin+"` shows the author")
}

func TestConfigRevertExplainsALostSecret(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	const rule = "shared: {rules: [{path: /a, request_headers: {set: {Authorization: Bearer hush}}}]}"
	var withSecret api.Settings
	runAgainst(s, "config apply -o json", writeSettings(t, rule)).decode(t, &withSecret)
	for i := range 10 { // the replica remembers the secrets of this many versions
		later := fmt.Sprintf("shared: {rules: [{path: /b%d, request_headers: {set: {X-Version: later}}}]}", i)
		runAgainst(s, "config apply", writeSettings(t, later)).want(t, 0)
	}
	index := fmt.Sprint(withSecret.Index)
	runAgainst(s, "config revert --yes --to "+index).want(t, 1, "The history has no secrets", "--addr", "--at "+index)
}
