package localconfig

import (
	"log/slog"
	"math"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

func TestRequestSettingsIncludeListenersAndReadyPath(t *testing.T) {
	c := new(config.Config)
	c.Traffic.ReadyPath = "/.ready"
	c.Traffic.Listeners = []config.TrafficListener{{Address: ":8080", RedirectToHTTPS: true}, {Address: ":8081"}}
	for _, q := range []struct {
		host, path string
		want       int
	}{{"a:8080", "/", 308}, {"a:8081", "/", 404}, {"a:8081", "/.ready", 200}} {
		why := history.Explain(proxy.TableOf(fsm.New()), 1, time.Now(), api.WhyRequest{Scheme: "http", Host: q.host, Path: q.path}, RequestSettings(c), func(*route.Candidate) {})
		if why.Status == nil || *why.Status != q.want {
			t.Errorf("%s%s: got %+v, want status %d", q.host, q.path, why.Steps, q.want)
		}
	}
}

func TestHeaderLimitsFitInto32Bits(t *testing.T) {
	for size, want := range map[config.Size]int{0: 0, 8 << 10: 8 << 10, 2 << 30: math.MaxInt32, 4<<30 + 10: math.MaxInt32} {
		var traffic config.Traffic
		traffic.Limits.HeaderBytes, traffic.Limits.RequestLineBytes = size, size
		if got := ProxyTuning(traffic, slog.New(slog.DiscardHandler)).Limits; got.HeaderBytes != want || got.RequestLineBytes != want {
			t.Errorf("limits of %d bytes became %d and %d, want %d", size, got.HeaderBytes, got.RequestLineBytes, want)
		}
	}
}

func TestFilesOfTheRunningAndTheLatestConfigurationAreProtected(t *testing.T) {
	dir := t.TempDir()
	readable := map[string]bool{"running": false, "latest": false, "page": true}
	for name := range readable {
		writeFile(t, filepath.Join(dir, name), "text")
	}
	var running, latest config.Config
	running.Traffic.AllowedDirectories, running.Replica.DataDir = []string{dir}, t.TempDir()
	running.Admin.TokensFile, latest.Admin.TokensFile = filepath.Join(dir, "running"), filepath.Join(dir, "latest")
	var policy allowdir.Policy
	ConfigureFiles(&policy, &running, &latest)
	for name, want := range readable {
		f, _, err := policy.Open(filepath.Join(dir, name))
		if err == nil {
			f.Close()
		}
		if (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
