package admin

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestResultOfARestartOutlastsTheAdminPort(t *testing.T) {
	waiting := make(chan func(api.Restart), 1)
	s := openServer(t, func(c *Config) {
		c.Restart = func() (api.Restart, error) { return api.Restart{State: api.RestartRunning}, nil }
		c.AfterRestart = func(f func(api.Restart)) { waiting <- f }
	})
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- s.Run(ctx) }()
	url := "http://" + s.Addr().String() + api.RestartReplica.Path
	if a := do(t, http.MethodPost, url, "X-Quorate-Request", "1"); !strings.Contains(a.body, api.RestartRunning) || len(waiting) > 0 {
		t.Fatalf("without the header: %+v", a)
	}

	go func() {
		respond := <-waiting
		stop()
		<-stopped
		respond(api.Restart{State: api.RestartDone})
	}()
	if a := do(t, http.MethodPost, url, "X-Quorate-Request", "1", "X-Quorate-Wait", "true"); a.code != http.StatusOK || !strings.Contains(a.body, api.RestartDone) {
		t.Errorf("with the header: %+v", a)
	}
}
