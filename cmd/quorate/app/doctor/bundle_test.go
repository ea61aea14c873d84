package doctor

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historyfile"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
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
	if err := writeConfigWithoutSecrets(&bundle, *c); err != nil || strings.Contains(bundle.String(), "hunter") || strings.Contains(bundle.String(), "shown") {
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
	for _, k := range sharedsettings.Describe(state, fsm.OrdinaryValues) {
		if k.Secrets != (k.Key == "shared.applications") || strings.Contains(fmt.Sprint(k), "hunter") {
			t.Errorf("%+v", k)
		}
	}
}

// bundleOf returns the contents of the files in a replica's bundle, by name.
func bundleOf(t *testing.T, r *Replica) map[string]string {
	t.Helper()
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "up", Help: "Running."}))
	r.Metrics = metrics
	r.Hashes = func() any { return []string{"9f"} }
	r.WriteVersion = func(io.Writer) error { return errors.New("no version") }
	var bundle bytes.Buffer
	must(t, WriteBundle(t.Context(), &bundle, r))
	unzipped, err := gzip.NewReader(&bundle)
	must(t, err)
	files, entries := map[string]string{}, tar.NewReader(unzipped)
	for {
		header, err := entries.Next()
		if err == io.EOF {
			return files
		}
		must(t, err)
		content, err := io.ReadAll(entries)
		must(t, err)
		files[header.Name] = string(content)
	}
}

func TestBundleDescribesTheReplica(t *testing.T) {
	r := standaloneReplica(t)
	dir := historytest.Sample(t)
	r.Config.Replica.DataDir, r.HistoryNotes = dir, []string{"lb2 did not respond"}
	last, modified := filepath.Join(dir, "zz"), historytest.At("21:00:00")
	must(t, os.WriteFile(last, []byte("abc"), 0o600))
	must(t, os.Chtimes(last, modified, modified))
	files := bundleOf(t, r)
	for name, end := range map[string]string{
		"version.txt":          "\nno version\n",
		"hashes.json":          "[\n  \"9f\"\n]\n",
		"history.txt":          "--dir BUNDLE\nlb2 did not respond\n",
		"metrics.txt":          "\nup 0\n",
		"files.txt":            " 3  2026-11-24T21:00:00Z  " + last + "\n",
		historyfile.BundleName: "",
	} {
		if got := files["lb1/"+name]; got == "" || !strings.HasSuffix(got, end) {
			t.Errorf("%s is %q, want the end %q", name, got, end)
		}
	}
	if list := files["lb1/files.txt"]; strings.Contains(list, dir+"\n") {
		t.Errorf("a directory is listed:\n%s", list)
	}
	var checks api.Findings
	must(t, json.Unmarshal([]byte(files["lb1/doctor.json"]), &checks))
	wantFindings(t, checks.Findings, "data directory: writable", "open files: ", "ok configuration: ", "ok cluster: ", "ok workers: 0 of 0 reachable")
}

func TestBundleHasNoValueOfARule(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Rules = []fsm.Rule{{RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "X-Code", Value: "hush"}}}}}
	r := standaloneReplica(t)
	r.State = statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	if state := bundleOf(t, r)["lb1/state.snapshot"]; !strings.Contains(state, "X-Code") || strings.Contains(state, "hush") {
		t.Errorf("the state is %q", state)
	}
}

func TestBundleExplainsAMissingDataDirectory(t *testing.T) {
	r := standaloneReplica(t)
	files := bundleOf(t, r)
	for _, name := range []string{"lb1/history.txt", "lb1/files.txt"} {
		if !strings.Contains(files[name], r.Config.Replica.DataDir) {
			t.Errorf("%s does not name the directory: %q", name, files[name])
		}
	}
	_, closed := io.Pipe()
	closed.Close()
	for _, err := range []error{WriteBundle(t.Context(), closed, r), r.writeMetrics(closed)} {
		if !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("writing to a closed pipe: %v", err)
		}
	}
}

func TestBundleMasksTheArgumentsOfTheDNSCommand(t *testing.T) {
	section := &config.ACMEDNS{Command: []string{"/usr/bin/acme-dns", "--token", "hunter2"}}
	var bundle strings.Builder
	if err := writeConfigWithoutSecrets(&bundle, config.Config{ACME: config.ACME{DNS: section}}); err != nil {
		t.Fatal(err)
	}
	if text := bundle.String(); strings.Contains(text, "hunter2") || !strings.Contains(text, "/usr/bin/acme-dns") {
		t.Errorf("the bundle:\n%s", text)
	}
	if section.Command[2] != "hunter2" {
		t.Errorf("the running command has changed to %q", section.Command)
	}
}
