//go:build check

package helmtest

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// The chart configures no tokens, so the owner of a local connection determines its role.
func TestExecAndPortForwardCanChangeTheCluster(t *testing.T) {
	useNamespace(t, "admin")
	run(t, "helm install quorate ../helm --values testdata/workers.yaml --set image.repository=localhost/quorate")
	awaitHealthy(t, 3)
	run(t, "kubectl exec quorate-0 -- quorate status --wait 60s")
	run(t, "kubectl exec quorate-0 -- quorate config apply /etc/quorate/config/quorate.yaml")
	run(t, "kubectl exec quorate-0 -- quorate backup /var/lib/quorate/state.qb")

	forward := exec.Command("kubectl", "port-forward", "quorate-0", "7302")
	if err := forward.Start(); err != nil {
		t.Fatal(err)
	}
	defer forward.Wait()
	defer forward.Process.Kill()
	const url = "http://127.0.0.1:7302"
	e2ekit.WaitFor(t, e2ekit.Timeout, "the console", func() error { return get(url + "/") })
	for arguments, want := range map[string]string{
		"/api/v1/backup": "403",
		"/api/v1/backup --header X-Quorate-Request:1":                                               "200",
		`/api/v1/settings --header X-Quorate-Request:1 --data {"shared":{"no_context_status":410}}`: "200",
	} {
		if got := strings.TrimSpace(run(t, "curl --silent --output /dev/null --write-out %%{http_code} %s%s", url, arguments)); got != want {
			t.Errorf("%s: status %s, want %s", arguments, got, want)
		}
	}
}
