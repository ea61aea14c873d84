package migratetest

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// ReadRecording decodes a file in testdata with the responses of another load balancer.
func ReadRecording(t *testing.T, name string, into any) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, into); err != nil {
		t.Fatal(err)
	}
}

// RouterOf returns a function that routes requests as a replica with the given configuration does.
func RouterOf(t *testing.T, document string) func(host, client, path string) api.Why {
	t.Helper()
	file := filepath.Join(t.TempDir(), "quorate.yaml")
	WriteFile(t, file, []byte(document))
	cfg, err := config.Load(config.Source{File: file, Set: []string{"replica.name=lb1"}})
	if err != nil {
		t.Fatalf("%v\n%s", err, document)
	}
	state := sharedsettings.PreviewTable(cfg).State()
	for _, command := range sharedsettings.BootstrapWorkerCommands(cfg) {
		state, _ = fsm.Preview(state, command)
	}
	table, settings := proxy.TableOf(state), localconfig.RequestSettings(cfg)
	return func(host, client, path string) api.Why {
		q := api.WhyRequest{Scheme: "http", Port: 8080, Host: host, Path: path, Client: netip.MustParseAddr(client)}
		return history.Explain(table, 0, time.Now(), q, settings, func(*route.Candidate) {})
	}
}
