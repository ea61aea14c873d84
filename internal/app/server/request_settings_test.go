package server

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/history"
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
		why := history.Explain(proxy.TableOf(fsm.New()), 1, time.Now(), admin.WhyRequest{Scheme: "http", Host: q.host, Path: q.path}, RequestSettings(c), func(*route.Candidate) {})
		if why.Status == nil || *why.Status != q.want {
			t.Errorf("%s%s: got %+v, want status %d", q.host, q.path, why.Steps, q.want)
		}
	}
}
