package doctor

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantFindings checks that there is exactly one finding for each text, and that it contains the text.
func wantFindings(t *testing.T, findings []api.Finding, want ...string) {
	t.Helper()
	var got []string
	for _, f := range findings {
		got = append(got, f.Result+" "+f.What+": "+f.Detail)
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// loopbackConfig returns a configuration with free ports, and a data directory that does not exist yet.
func loopbackConfig(t *testing.T) *config.Config {
	t.Helper()
	cfg, err := config.Load(config.Source{Set: []string{
		"replica.name=lb1", "replica.data_dir=" + filepath.Join(t.TempDir(), "lib", "data"),
		"traffic.listeners=127.0.0.1:0", "mcmp.listeners=127.0.0.1:0", "admin.address=127.0.0.1:0",
	}})
	must(t, err)
	cfg.Cluster.Address, cfg.Cluster.GossipAddress = "127.0.0.1:0", "127.0.0.1:0"
	return cfg
}

// writeTLSFiles writes a 90-day certificate and a CRL that both expire at end.
func writeTLSFiles(t *testing.T, end time.Time) config.AdminTLS {
	t.Helper()
	dir, ca := t.TempDir(), testcert.New("ca")
	certFile, keyFile, err := ca.IssueBetween(end.AddDate(0, 0, -90), end, "lb1").Write(dir, "lb1")
	must(t, err)
	files := config.AdminTLS{CertFile: certFile, KeyFile: keyFile, ClientCAFile: filepath.Join(dir, "ca.pem"),
		ClientCRLFile: filepath.Join(dir, "ca.crl")}
	must(t, os.WriteFile(files.ClientCAFile, ca.CertPEM(), 0o600))
	must(t, os.WriteFile(files.ClientCRLFile, ca.CRL(end), 0o600))
	return files
}

// startGossip runs gossip on loopback until the test ends or stop is called.
func startGossip(t *testing.T, keys [][]byte, seeds ...string) (g *gossip.Gossip, stop func()) {
	t.Helper()
	g, err := gossip.Open(gossip.Config{ID: "id1", Bind: "127.0.0.1:0", Host: "127.0.0.1", Keys: keys, Join: seeds})
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { g.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	testenv.Eventually(t, "gossip runs", func() bool { return len(g.Members()) > 0 })
	return g, stop
}

func TestExamineHostRunsAllChecksInOrder(t *testing.T) {
	cfg := loopbackConfig(t)
	cfg.Admin.TLS = writeTLSFiles(t, time.Now().Add(12*time.Hour))
	cfg.Cluster.SecretFile = filepath.Join(t.TempDir(), "secret")
	secret := raftnode.NewSecret()
	must(t, os.WriteFile(cfg.Cluster.SecretFile, []byte(secret.Text()), 0o600))
	seed, _ := startGossip(t, [][]byte{secret.GossipKey()})
	cfg.Cluster.Join = []string{seed.Addr()}
	wantFindings(t, ExamineHost(t.Context(), cfg),
		"data directory: writable",
		"open files: ",
		"ok configuration: valid",
		"warn certificate "+cfg.Admin.TLS.CertFile+": expires in ",
		"ok CRL "+cfg.Admin.TLS.ClientCRLFile+": expires in ",
		"ok port: 127.0.0.1:0 (admin.address) is free",
		"ok port: 127.0.0.1:0 (cluster.address) is free",
		"ok port: 127.0.0.1:0 (mcmp.listeners[0]) is free",
		"ok port: 127.0.0.1:0 (traffic.listeners[0]) is free",
		"udp "+seed.Addr()+": ", // a busy host can miss the deadline of a ping
	)
}

func TestNearestExistingDirectory(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{dir, filepath.Join(dir, "a", "b")} {
		if got := nearestExisting(path); got != dir {
			t.Errorf("%s: got %s, want %s", path, got, dir)
		}
	}
}

func TestDoctorWarnsOnlyOfOverdueRenewals(t *testing.T) {
	const day = 24 * time.Hour
	for _, lifetime := range []time.Duration{6 * day, 47 * day, 200 * day} {
		for left, result := range map[time.Duration]string{lifetime: "ok", lifetime / 3: "ok", lifetime / 15: "warn"} {
			end := time.Now().Add(left)
			certFile, keyFile, err := testcert.NewBetween(end.Add(-lifetime), end, "lb1").Write(t.TempDir(), "lb1")
			must(t, err)
			cfg := loopbackConfig(t)
			cfg.Admin.TLS = config.AdminTLS{CertFile: certFile, KeyFile: keyFile}
			var x report
			x.checkCertificateFiles(cfg)
			wantFindings(t, x.findings, result+" certificate "+certFile+": expires in ")
		}
	}
}

func TestExpiredAndMissingCertificateFilesFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := loopbackConfig(t)
		cfg.Admin.TLS = writeTLSFiles(t, time.Now().Add(time.Hour))
		time.Sleep(3 * time.Hour)
		var expired, missing report
		expired.checkCertificateFiles(cfg)
		wantFindings(t, expired.findings,
			"fail certificate "+cfg.Admin.TLS.CertFile+": expired 2h ago. ",
			"fail CRL "+cfg.Admin.TLS.ClientCRLFile+": expired 2h ago. ")
		cfg.Admin.TLS = config.AdminTLS{CertFile: filepath.Join(t.TempDir(), "absent.pem")}
		missing.checkCertificateFiles(cfg)
		wantFindings(t, missing.findings, "fail admin.tls: ")
	})
}
