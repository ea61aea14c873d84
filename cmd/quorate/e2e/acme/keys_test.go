//go:build e2e

package acme

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/ecdsa"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/acmecluster"
	"github.com/quorate/quorate/test/acmetest"
)

func TestACMEPrivateKeysAreNeverInClear(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	c := acmecluster.Start(t, ca, 3, acmecluster.Settings(ca, "log.level=debug", "cluster.snapshot_threshold=1")...)
	cert := c.AwaitCertificate(nil)
	backup, bundle := filepath.Join(c.Dir, "backup"), filepath.Join(c.Dir, "bundle.tar.gz")
	c.MustRun("", "backup", backup)
	c.RunCLI(0, "doctor", "--bundle", bundle)

	places := untar(t, bundle)
	for _, path := range []string{"/", "/certificates", "/settings", "/time", "/metrics", "/api/v1/status", "/api/v1/certificates", "/api/v1/workers", "/api/v1/settings",
		"/api/v1/history", "/api/v1/changes?from=1", "/api/v1/doctor", "/api/v1/traffic", "/api/v1/backup"} {
		request, err := http.NewRequest(http.MethodGet, "http://"+c.Replicas[0].Admin+path, nil)
		c.Must(err)
		request.Header.Set("X-Quorate-Request", "1")
		response, err := http.DefaultClient.Do(request)
		c.Must(err)
		places[path], err = io.ReadAll(response.Body)
		if response.Body.Close(); err != nil || response.StatusCode != http.StatusOK {
			t.Errorf("%s: %s, %v: %s", path, response.Status, err, places[path])
		}
	}
	_, events, _ := c.RunCLI(0, "events", "--output", "json")
	if places["events"] = []byte(events); !strings.Contains(events, "certificate issued") {
		t.Errorf("the events lack the certificate: %s", events)
	}
	for i := range c.Replicas {
		c.StopReplica(i) // flushes the logs and the archive
	}
	// The archive is compressed, so search its entries as well as its files.
	archived := readArchivedEntries(t, c.Replicas[0].Dir)
	if places["archive"] = archived; !bytes.Contains(archived, []byte("BEGIN CERTIFICATE")) {
		t.Error("the archive lacks the certificate")
	}
	c.Must(filepath.WalkDir(c.Dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && !strings.Contains(path, "ballast") {
			places[path], err = os.ReadFile(path)
		}
		return err
	}))

	saved, err := raftnode.ReadApplied(bytes.NewReader(places[backup]))
	c.Must(err)
	secrets, err := raftnode.ReadSecretFile(c.Secret)
	c.Must(err)
	for _, host := range []string{"", acmecluster.Host} {
		encrypted := saved.State.ACMERecord(host).Key
		signer, err := autotls.NewKeyring(secrets[0]).Decrypt(host, encrypted)
		c.Must(err)
		key := signer.(*ecdsa.PrivateKey)
		if host != "" && !key.PublicKey.Equal(cert.PublicKey) {
			t.Fatal("the backup has another key than the certificate")
		}
		scalar, err := key.Bytes() // every DER encoding of the key contains these bytes
		c.Must(err)
		for place, content := range places {
			content = bytes.ReplaceAll(content, []byte("\n"), nil) // PEM wraps lines
			for _, needle := range encodingsOf(scalar) {
				if bytes.Contains(content, bytes.ReplaceAll(needle, []byte("\n"), nil)) {
					t.Errorf("%s contains the private key of %q", place, host)
				}
			}
			if (place == "archive" || strings.HasPrefix(place, "bundle:")) && bytes.Contains(content, []byte(encrypted)) {
				t.Errorf("%s contains the encrypted key of %q", place, host)
			}
		}
	}
	t.Logf("figure: searched %d files and responses for 2 private keys", len(places))
}

// encodingsOf returns b, its hexadecimal form, and its base64 forms at each of the three alignments.
func encodingsOf(b []byte) [][]byte {
	all := [][]byte{b, hex.AppendEncode(nil, b)}
	for skip := range 3 {
		all = append(all, base64.StdEncoding.AppendEncode(nil, b[skip:skip+30]), base64.URLEncoding.AppendEncode(nil, b[skip:skip+30]))
	}
	return all
}

func untar(t *testing.T, file string) map[string][]byte {
	t.Helper()
	compressed, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	plain, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for in := tar.NewReader(plain); ; {
		header, err := in.Next()
		if err == io.EOF {
			return files
		}
		if err == nil {
			files["bundle:"+header.Name], err = io.ReadAll(in)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestACMECertificateSurvivesSecretRotation(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	c := acmecluster.Start(t, ca, 3, acmecluster.Settings(ca)...)
	cert := c.AwaitCertificate(nil)
	text, err := os.ReadFile(c.Secret)
	c.Must(err)
	old, fresh := string(text), raftnode.NewSecret().Text()+"\n"
	for _, secrets := range []string{old + fresh, fresh + old, fresh} {
		if secrets == fresh {
			awaitReencryption(c)
		}
		c.WriteFile(c.Secret, secrets)
		for i := range c.Replicas {
			c.Reload(i, "configuration reloaded")
			c.CheckServes(i, cert)
		}
	}
	i := c.FollowerIndex()
	c.StopReplica(i)
	c.StartReplica(i)
	c.AwaitHealthy(0, 1, 2)
	c.CheckServes(i, cert)
	if ca.Orders.Load() != 1 {
		t.Errorf("%d orders", ca.Orders.Load())
	}
}

// awaitReencryption waits until the leader has re-encrypted the keys and all replicas have applied that.
func awaitReencryption(c *acmecluster.Cluster) {
	c.T.Helper()
	c.AwaitLogLines("private keys re-encrypted", 1, 0, 1, 2)
	c.CheckSameState()
}

func TestACMESecretInUseCannotBeDropped(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	c := acmecluster.Start(t, ca, 1, acmecluster.Settings(ca)...)
	cert := c.AwaitCertificate(nil)
	c.ExpectedError = "configuration not reloaded"
	c.WriteFile(c.Secret, raftnode.NewSecret().Text()+"\n")
	if line := c.Reload(0, c.ExpectedError); !strings.Contains(fmt.Sprint(line["errors"]), "still encrypts ACME private keys") {
		t.Errorf("replacing the only secret: %v", line)
	}
	c.CheckServes(0, cert)
}

func TestACMERestoreIntoNewCluster(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	first := acmecluster.Start(t, ca, 1, acmecluster.Settings(ca)...)
	cert := first.AwaitCertificate(nil)
	backup := filepath.Join(first.Dir, "backup")
	first.MustRun("", "backup", backup)
	first.StopReplica(0)

	// With the old secret in acme.key_file, a cluster keeps the certificate.
	same := acmecluster.Start(t, ca, 3, "acme.key_file="+first.Secret)
	same.MustRun("+ certificate of "+acmecluster.Host, "restore", backup, "--yes")
	awaitReencryption(same)
	if !same.AwaitCertificate(nil).Equal(cert) || ca.Orders.Load() != 1 {
		t.Errorf("with the old secret: %d orders", ca.Orders.Load())
	}
	same.Must(same.Close())

	other := acmecluster.Start(t, ca, 1)
	other.MustRun(acmecluster.Host+": its key is encrypted with another secret, so it will be ordered again", "restore", backup, "--yes")
	other.AwaitCertificate(cert)
	other.AwaitLogLines("ordering the certificate again", 1, 0)
	if ca.Orders.Load() != 2 {
		t.Errorf("with another secret: %d orders", ca.Orders.Load())
	}
}

// readArchivedEntries returns the encoded entries in the archive of a data directory.
func readArchivedEntries(t *testing.T, dir string) (all []byte) {
	t.Helper()
	r, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	for record, err := range r.Records(0, 0) {
		if err != nil {
			t.Fatal(err)
		}
		encoded, _ := fsm.EncodeEntry(record.Entry)
		all = append(all, encoded...)
	}
	return all
}
