package server

import (
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// A replica exits on request even if a hung disk blocks its startup.
func TestStopWhileOpening(t *testing.T) {
	testenv.SkipIfShort(t)
	dir := t.TempDir()
	hangs := filepath.Join(dir, "replica.json") // reading a FIFO blocks until a writer opens it
	testenv.Mkfifo(t, hangs)
	conf, err := config.Load(config.Source{Set: []string{"replica.name=lb1", "replica.data_dir=" + dir,
		"traffic.listeners=127.0.0.1:0", "mcmp.listeners=127.0.0.1:0", "admin.address=127.0.0.1:0", "access_log.enabled=false"}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- New(Options{Config: conf, Logs: testLogs(t, conf, io.Discard)}).Run(ctx) }()
	writer, err := os.OpenFile(hangs, os.O_WRONLY, 0) // blocks until the replica opens the FIFO
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	stop()
	select {
	case err := <-ended:
		if err == nil {
			t.Error("it ended as if all were well")
		}
	case <-time.After(time.Minute):
		t.Error("it does not end")
	}
}

func TestUnusableFilePreventsTheStart(t *testing.T) {
	f := newFixture(t)
	must(t, errors.Join(f.openReplica(), f.openACME(), f.openTraffic(), f.openMCMP()))
	missing := filepath.Join(t.TempDir(), "missing")
	section := config.TLS{CertFile: missing, KeyFile: missing}
	for _, x := range []struct {
		key    string
		open   func() error
		change func(*config.Config)
	}{
		{"admin.tokens_file", f.openAdmin, func(c *config.Config) { c.Admin.TokensFile = missing }},
		{"admin.tls", f.openAdmin, func(c *config.Config) { c.Admin.TLS.CertFile = missing }},
		{"mcmp.tokens_file", f.openMCMP, func(c *config.Config) { c.MCMP.TokensFile = missing }},
		{"mcmp.listeners[0].tls", f.openMCMP, func(c *config.Config) { c.MCMP.Listeners[0].TLS = &section }},
		{"security_key_file", f.openAdvertise, func(c *config.Config) { c.MCMP.Advertise.Enabled, c.MCMP.Advertise.SecurityKeyFile = true, missing }},
		{"upstream.tls", f.openTraffic, func(c *config.Config) { c.Upstream.TLS.CAFile = missing }},
		{"traffic.listeners[0].tls", f.openTraffic, func(c *config.Config) { c.Traffic.Listeners[0].TLS = &config.TrafficTLS{TLS: section} }},
		{"acme.key_file", f.openACME, func(c *config.Config) { c.ACME.KeyFile = missing }},
	} {
		conf, err := f.options.Reload()
		must(t, err)
		x.change(conf)
		f.cfg = conf
		wantError(t, x.open(), x.key+": ")
	}
}

func TestCertificatesForWorkersAreWatchedFromTheStart(t *testing.T) {
	certFile, keyFile, err := testcert.New("client").Write(t.TempDir(), "client")
	must(t, err)
	f := newFixture(t, "upstream.tls.cert_file="+certFile, "upstream.tls.key_file="+keyFile)
	must(t, f.open())
	wantEqual(t, "certificates", slices.Collect(maps.Keys(f.certificates.CurrentChains())), []string{certFile})
}
