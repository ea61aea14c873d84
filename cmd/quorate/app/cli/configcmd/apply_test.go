package configcmd

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/syncutil"
)

// A slowReplica responds to a dry run after ten seconds.
type slowReplica struct{}

func (slowReplica) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.Method == http.MethodPost {
		if err := syncutil.Sleep(r.Context(), 10*time.Second); err != nil {
			return nil, err
		}
		w.WriteString(`{"doubts": ["compared"]}`)
	}
	return w.Result(), nil
}

func TestConfigCheckWaitsForARunningReplica(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "shared.yaml")
	if err := os.WriteFile(file, []byte("shared:\n  no_context_status: 410\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var conf config.Config
		conf.Admin.Address = "127.0.0.1:1"
		g := &cmdutil.Globals{Transport: slowReplica{}}
		would, err := previewApply(t.Context(), g, file, &conf)
		if err != nil || len(would.Doubts) != 1 {
			t.Errorf("%+v, %v", would, err)
		}
	})
}
