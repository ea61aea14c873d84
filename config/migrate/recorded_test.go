package migrate_test

import (
	"cmp"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/internal/app/localconfig"
	"github.com/quorate/quorate/internal/app/sharedsettings"
	"github.com/quorate/quorate/internal/testutil/migratetest"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"go.yaml.in/yaml/v3"
)

// readRecording decodes a file with the responses of another load balancer.
func readRecording(t *testing.T, name string, into any) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, into); err != nil {
		t.Fatal(err)
	}
}

// routerOf returns a function that routes requests as a replica with the given configuration does.
func routerOf(t *testing.T, document string) func(host, client, path string) admin.Why {
	t.Helper()
	file := filepath.Join(t.TempDir(), "quorate.yaml")
	migratetest.WriteFile(t, file, []byte(document))
	cfg, err := config.Load(config.Source{File: file, Set: []string{"replica.name=lb1"}})
	if err != nil {
		t.Fatalf("%v\n%s", err, document)
	}
	state := sharedsettings.PreviewTable(cfg).State()
	for _, command := range sharedsettings.BootstrapWorkerCommands(cfg) {
		state, _ = fsm.Preview(state, command)
	}
	table, settings := proxy.TableOf(state), localconfig.RequestSettings(cfg)
	return func(host, client, path string) admin.Why {
		q := admin.WhyRequest{Scheme: "http", Port: 8080, Host: host, Path: path, Client: netip.MustParseAddr(client)}
		return history.Explain(table, 0, time.Now(), q, settings, func(*route.Candidate) {})
	}
}

func TestJKMountsMatchRecordedResponses(t *testing.T) {
	const workers = "worker.list=a,b\nworker.a.port=8001\nworker.b.port=8002\n"
	var recording struct {
		Paths []string
		Cases []struct {
			Directives []string
			Workers    string
			Manual     bool
		}
	}
	readRecording(t, "mod_jk-responses.yaml", &recording)
	if len(recording.Cases) == 0 {
		t.Fatal("the recording is empty")
	}
	for _, c := range recording.Cases {
		files := migratetest.FakeFiles{"httpd.conf": "Listen 8080\n" + strings.Join(c.Directives, "\n"), "workers.properties": workers}
		r := files.Convert(t, migrate.Options{}, "httpd.conf", "workers.properties")
		request := routerOf(t, string(r.Document))
		if (r.Count(migrate.Manual) > 0) != c.Manual {
			t.Errorf("%q: manual steps: %q, expected: %t", c.Directives, migratetest.ManualSteps(r), c.Manual)
		}
		for i, want := range strings.Fields(c.Workers) {
			got := cmp.Or(request("a.example", "127.0.0.1", recording.Paths[i]).Worker, "-")
			if got != want && (r.Count(migrate.Manual) == 0 || want == "-") {
				t.Errorf("%q: %s goes to %s, want %s", c.Directives, recording.Paths[i], got, want)
			}
		}
	}
}
