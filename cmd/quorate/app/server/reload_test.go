package server

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// reloadWith returns a function that reloads the initial configuration with a change.
func (f *fixture) reloadWith() func(change func(*config.Config)) (api.ReloadResult, error) {
	r := newReloader(f.Server, nil)
	f.t.Cleanup(r.close)
	return func(change func(*config.Config)) (api.ReloadResult, error) {
		conf, err := f.options.Reload()
		must(f.t, err)
		change(conf)
		r.load = func() (*config.Config, error) { return conf, nil }
		return r.reload()
	}
}

func TestReloadAppliesAllSettingsOrNone(t *testing.T) {
	dir, pages := t.TempDir(), t.TempDir()
	certFile, keyFile, err := testcert.New("old").Write(dir, "admin")
	must(t, err)
	f := newFixture(t, "admin.tls.cert_file="+certFile, "admin.tls.key_file="+keyFile)
	reload := f.reloadWith()
	must(t, f.open())
	digests := f.localDigests.Published()

	missing := filepath.Join(dir, "missing")
	for key, change := range map[string]func(*config.Config){
		"cluster.secret_file":  func(c *config.Config) { c.Cluster.SecretFile = missing },
		"upstream.tls":         func(c *config.Config) { c.Upstream.TLS.CAFile = missing },
		"tracing.headers_file": func(c *config.Config) { c.Tracing.HeadersFile = missing },
		"acme.key_file":        func(c *config.Config) { c.ACME.KeyFile = missing },
		"admin.tls":            func(c *config.Config) { c.Admin.TLS.CertFile = missing },
	} {
		_, err := reload(change)
		wantError(t, err, key+": ")
	}
	f.wantLogged("configuration not reloaded", 5)
	wantEqual(t, "the configuration is unchanged", f.latestCfg.Load() == f.cfg, true)

	clientCert, clientKey, err := testcert.New("client").Write(dir, "client")
	must(t, err)
	tokens := tempFile(t, "token")
	change := func(c *config.Config) {
		c.Traffic.AllowedDirectories, c.Traffic.Limits.Headers = []string{pages}, 42
		c.Upstream.ConnectTimeout, c.Upstream.Health.RemoveAfter = 7*time.Second, time.Hour
		c.Upstream.TLS.CertFile, c.Upstream.TLS.KeyFile = clientCert, clientKey
		c.MCMP.TokensFile = tokens
	}
	got, err := reload(change)
	must(t, err)
	slices.Sort(got.Changed)
	wantEqual(t, "result", got, api.ReloadResult{NeedsRestart: []string{"mcmp.tokens_file"}, Changed: []string{"traffic.allowed_directories",
		"traffic.limits.headers", "upstream.connect_timeout", "upstream.health.remove_after", "upstream.tls.cert_file", "upstream.tls.key_file"}})
	settings := f.proxy.Settings()
	must(t, settings.Files.CheckRoot(pages))
	wantEqual(t, "header limit", settings.Limits.Headers, 42)
	wantEqual(t, "connect timeout", settings.Upstream.ConnectTimeout, 7*time.Second)
	wantEqual(t, "expiry", f.replica.ExpireAfter(), time.Hour)
	wantEqual(t, "certificates", slices.Sorted(maps.Keys(f.certificates.CurrentChains())), []string{certFile, clientCert})
	wantEqual(t, "the digests are unchanged", maps.Equal(f.localDigests.Published().ByKey, digests.ByKey), false)
	wantEqual(t, "latest tokens file", f.latestCfg.Load().MCMP.TokensFile, tokens)

	got, err = reload(func(c *config.Config) {
		change(c)
		must(t, os.Remove(keyFile))
	})
	must(t, err)
	wantEqual(t, "changes of a second reload", got.Changed, []string{})
	wantEqual(t, "unusable files", len(got.UnusableFiles), 1)
	if got := f.localFailures(); !slices.ContainsFunc(got, func(x raftnode.LocalFailure) bool { return x.Code == problem.TLSFileUnusable }) {
		t.Errorf("the failures lack the missing key: %+v", got)
	}
}

func TestReloadReplacesCredentials(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	adminLine := func(token string) string { return fmt.Sprintf("ops admin %x", sha256.Sum256([]byte(token))) }
	f := newFixture(t, "admin.tokens_file="+tempFile(t, adminLine("old")), "mcmp.tokens_file="+tempFile(t, "old"),
		"mcmp.advertise.security_key_file="+tempFile(t, "old"), "shared.no_context_status=410", "replica.drain_timeout=0s")
	f.runTask(f.Run)
	testenv.Eventually(t, "the replica is ready", func() bool { return f.accepting.Load() && len(f.notReady()) == 0 })
	_, _, err := f.replica.Propose(t.Context(), fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: new(fsm.DefaultSettings())})
	must(t, err)

	secret := raftnode.Secret{31: 1}
	for file, text := range map[string]string{
		f.cfg.Admin.TokensFile:   adminLine("new"),
		f.cfg.MCMP.TokensFile:    "new",
		f.cfg.Cluster.SecretFile: fmt.Sprintf("%x", secret[:]),
	} {
		must(t, os.WriteFile(file, []byte(text), 0o600))
	}
	for _, changed := range [][]string{{"cluster.secret_file", "mcmp.tokens_file", "admin.tokens_file"}, {}} {
		got, err := f.reloader.Reload(t.Context())
		must(t, err)
		wantEqual(t, "result", got, api.ReloadResult{Changed: changed, NeedsRestart: []string{}, IgnoredShared: []string{"shared.no_context_status"}})
	}
	testenv.Eventually(t, "the new secret is reported", func() bool { return slices.Equal(f.replica.Members()[0].Report.Secrets, []string{secret.String()}) })
	wantEqual(t, "ACME secrets", f.acme.store.Keyring().IDs(), autotls.NewKeyring(secret).IDs())
	for _, token := range []string{"old", "new"} {
		for method, target := range map[string]string{"GET": f.addresses.Admin + "/api/v1/workers", "INFO": f.addresses.MCMP[0] + "/" + token} {
			request, err := http.NewRequest(method, "http://"+target, nil)
			must(t, err)
			request.Close = true
			request.Header.Set("Authorization", "Bearer "+token)
			response, err := http.DefaultClient.Do(request)
			must(t, err)
			response.Body.Close()
			wantEqual(t, method+" succeeds with the token "+token, response.StatusCode == http.StatusOK, token == "new")
		}
	}
}

func TestReloadReportsAnEditedFileOnce(t *testing.T) {
	headers := tempFile(t, "X-Key: old")
	f := newFixture(t, "tracing.headers_file="+headers)
	reload := f.reloadWith()
	must(t, f.open())
	wantEqual(t, "digests are published before a reload", len(f.localDigests.Published().ByKey) > 0, true)
	must(t, os.WriteFile(headers, []byte("X-Key: new"), 0o600))
	for _, changed := range [][]string{{"tracing.headers_file"}, {}} {
		got, err := reload(func(*config.Config) {})
		must(t, err)
		wantEqual(t, "changed", got.Changed, changed)
	}
	f.wantLogged("configuration reloaded", 2)
	wantEqual(t, "the drift follows the reloaded file", f.configFile.current.Load() == f.latestCfg.Load(), true)
}
