package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/localconfig"
	"github.com/quorate/quorate/internal/app/sharedsettings"
)

func TestSecretsInHealthCheckHeadersAreSentButNotShown(t *testing.T) {
	file := filepath.Join(t.TempDir(), "q.yaml")
	if err := os.WriteFile(file, []byte(`
upstream: {health_headers: {X-Api-Key: hunter1, X-A: shown}}
shared: {applications: [{context: /, health_check: {path: /, headers: {Authorization: hunter2, X-B: shown}}}]}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(config.Source{File: file})
	if err != nil {
		t.Fatal(err)
	}
	var bundle strings.Builder
	if err := writeConfigWithoutSecrets(&bundle, *c); err != nil || strings.Contains(bundle.String(), "hunter") || strings.Count(bundle.String(), ": shown") != 2 {
		t.Errorf("the bundle (%v):\n%s", err, &bundle)
	}
	if u, err := localconfig.ProxyUpstream(c); err != nil || u.Health.Headers != "X-A: shown\r\nX-Api-Key: hunter1\r\n" {
		t.Errorf("the worker check sends %q (%v)", u.Health.Headers, err)
	}

	state := fsm.New()
	for _, command := range []fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, {Op: fsm.OpSettings, By: "ops", Settings: sharedsettings.FromConfig(c.Shared, 1)}} {
		if state, _, err = fsm.Apply(state, fsm.Entry{Schema: state.Schema(), Commands: []fsm.Command{command}}); err != nil {
			t.Fatal(err)
		}
	}
	for _, k := range sharedsettings.Describe(state) {
		if k.Secrets != (k.Key == "shared.applications") || strings.Contains(fmt.Sprint(k), "hunter") {
			t.Errorf("%+v", k)
		}
	}
}
