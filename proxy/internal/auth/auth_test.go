package auth

import (
	"encoding/base64"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/test/dnstest"
)

func TestKnownPasswordsDoNotWaitForHashing(t *testing.T) {
	dir, policy := t.TempDir(), new(allowdir.Policy)
	policy.Configure(allowdir.Config{Allowed: []string{dir}})
	rule := fsm.Auth{Type: "basic", File: filepath.Join(dir, "users")}
	const alice, bob = "alice:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=\n", "bob:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=\n"
	synctest.Test(t, func(t *testing.T) {
		a := New(policy, slog.New(slog.DiscardHandler))
		a.SetRules(&fsm.Settings{Rules: []fsm.Rule{{Auth: rule}}})
		expect := func(credentials string, want error) {
			t.Helper()
			if _, err := a.Basic(t.Context(), &rule, "basic  "+base64.StdEncoding.EncodeToString([]byte(credentials))); err != want {
				t.Errorf("%s: %v, want %v", credentials, err, want)
			}
		}
		write := func(text string) {
			if err := os.WriteFile(rule.File, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			a.Reload()
		}
		write(alice)
		expect("alice:secret", nil)
		expect("alice:wrong", ErrDenied)
		for range cap(a.hashing) {
			a.hashing <- struct{}{}
		}
		a.Reload() // an unchanged file keeps its cache
		expect("alice:secret", nil)
		expect("alice:wrong", ErrBusy)
		expect("unknown:wrong", ErrBusy)

		write(bob + alice)
		expect("alice:secret", nil)
		expect("bob:secret", ErrBusy)
		write("") // htpasswd truncates the file before it writes it
		write(alice)
		expect("alice:secret", nil)
		write(strings.Replace(alice, "5", "6", 1))
		expect("alice:secret", ErrBusy)
	})
}

func TestServiceIsReachedWhileDNSFails(t *testing.T) {
	a := New(new(allowdir.Policy), slog.New(slog.DiscardHandler))
	dnstest.CheckOutage(t, func(address string) error {
		_, err := a.Forward(t.Context(), &fsm.Auth{URL: "http://" + address, Timeout: 20_000}, http.Header{})
		return err
	})
}
