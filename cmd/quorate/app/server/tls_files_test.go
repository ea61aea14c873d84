package server

import (
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/testcert"
)

// writeCertificate writes a new self-signed certificate, whose common name is its only name.
func writeCertificate(t *testing.T, dir, file, name string) config.Certificate {
	t.Helper()
	certFile, keyFile, err := testcert.New(name).Write(dir, file)
	must(t, err)
	return config.Certificate{CertFile: certFile, KeyFile: keyFile}
}

// awaitTicks checks the files as often as Run does before it applies a change.
func (r *reloader) awaitTicks() {
	r.reloadCertificates()
	r.reloadCertificates()
}

func (f *fixture) nameForWorkers() string {
	return f.proxy.Settings().Upstream.TLS.Certificates[0].Leaf.Subject.CommonName
}

func TestReloadListsOnlyTheFilesThatItApplies(t *testing.T) {
	dir := t.TempDir()
	client := writeCertificate(t, dir, "client", "first")
	secret := tempFile(t, "old")
	f := newFixture(t, "upstream.tls.cert_file="+client.CertFile, "upstream.tls.key_file="+client.KeyFile, "upstream.ajp.secret_file="+secret)
	r := newReloader(f.Server, f.options.Reload)
	t.Cleanup(r.close)
	must(t, f.open())

	writeCertificate(t, dir, "client", "second")
	must(t, os.WriteFile(secret, []byte("new"), 0o600))
	r.awaitTicks()
	wantEqual(t, "certificate", f.nameForWorkers(), "second")
	wantEqual(t, "AJP secret", f.proxy.Settings().Upstream.AJP.Secret, "old")
	got, err := r.reload()
	must(t, err)
	wantEqual(t, "changed after the automatic reload", got.Changed, []string{"upstream.ajp.secret_file"})

	writeCertificate(t, dir, "client", "third")
	got, err = r.reload()
	must(t, err)
	wantEqual(t, "changed before the automatic reload", got.Changed, []string{"upstream.tls.cert_file", "upstream.tls.key_file"})
	wantEqual(t, "certificate", f.nameForWorkers(), "third")
	r.awaitTicks()
	f.wantLogged("certificate reloaded", 1)
}

func TestReloadMovesTheWatchToOtherFiles(t *testing.T) {
	dir := t.TempDir()
	old := writeCertificate(t, dir, "old", "old")
	f := newFixture(t, "upstream.tls.cert_file="+old.CertFile, "upstream.tls.key_file="+old.KeyFile,
		"cluster.tls.cert_file="+old.CertFile, "cluster.tls.key_file="+old.KeyFile, "cluster.tls.ca_file="+old.CertFile)
	conf, err := f.options.Reload()
	must(t, err)
	r := newReloader(f.Server, func() (*config.Config, error) { return conf, nil })
	t.Cleanup(r.close)
	must(t, f.open())

	client := writeCertificate(t, dir, "client", "first")
	replica := writeCertificate(t, dir, "replica", "first")
	conf.Upstream.ConnectTimeout = 7 * time.Second
	conf.Upstream.TLS.CertFile = client.CertFile
	conf.Upstream.TLS.KeyFile = client.KeyFile
	conf.Cluster.TLS = config.ClusterTLS{CertFile: replica.CertFile, KeyFile: replica.KeyFile, CAFile: replica.CertFile}
	must(t, os.Remove(old.CertFile))
	_, err = r.reload()
	must(t, err)

	writeCertificate(t, dir, "client", "second")
	writeCertificate(t, dir, "replica", "second")
	r.awaitTicks()
	chains := f.certificates.CurrentChains()
	wantEqual(t, "files", slices.Sorted(maps.Keys(chains)), []string{client.CertFile, replica.CertFile})
	wantEqual(t, "certificate for replicas", chains[replica.CertFile].Leaf.Subject.CommonName, "second")
	wantEqual(t, "certificate for workers", f.nameForWorkers(), "second")
	wantEqual(t, "connect timeout", f.proxy.Settings().Upstream.ConnectTimeout, 7*time.Second)
	f.wantLogged("certificate not reloaded", 0)
}

// Removing cluster.tls requires a restart. Until then, the replica needs its files.
func TestClusterFilesStayWatchedAfterTheirSectionIsRemoved(t *testing.T) {
	dir := t.TempDir()
	k := writeCertificate(t, dir, "replica", "first")
	f := newFixture(t, "cluster.tls.cert_file="+k.CertFile, "cluster.tls.key_file="+k.KeyFile, "cluster.tls.ca_file="+k.CertFile)
	must(t, f.open())
	must(t, os.Remove(k.CertFile))
	conf := *f.cfg
	conf.Cluster.TLS = config.ClusterTLS{}
	r := newReloader(f.Server, func() (*config.Config, error) { return &conf, nil })
	t.Cleanup(r.close)
	_, err := r.reload()
	must(t, err)

	writeCertificate(t, dir, "replica", "second")
	r.awaitTicks()
	wantEqual(t, "certificate", f.certificates.CurrentChains()[k.CertFile].Leaf.Subject.CommonName, "second")
}

func TestPeersLearnSinceWhenACertificateIsOverdue(t *testing.T) {
	end := time.Now().Add(10 * time.Hour).Truncate(time.Second)
	certFile, keyFile, err := testcert.NewBetween(end.Add(-160*time.Hour), end, "client").Write(t.TempDir(), "client")
	must(t, err)
	f := newFixture(t, "upstream.tls.cert_file="+certFile, "upstream.tls.key_file="+keyFile)
	must(t, f.open())
	report := f.peerReport()
	wantEqual(t, "expiry", report.Certificates[certFile].UTC(), end.UTC())
	wantEqual(t, "overdue since", report.ExpiringSince[certFile].UTC(), end.Add(-40*time.Hour).UTC())
}
