package admin

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/apitest"
)

func TestResultOfARestartOutlastsTheAdminPort(t *testing.T) {
	waiting := make(chan func(api.Restart), 1)
	s := openServer(t, func(c *testConfig) {
		c.Restart = func() (api.Restart, error) { return api.Restart{State: api.RestartRunning}, nil }
		c.AfterRestart = func(f func(api.Restart)) { waiting <- f }
	})
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- s.Run(ctx) }()
	url := "http://" + s.Addr().String() + api.RestartReplica.Path
	if a := apitest.Do(t, http.MethodPost, url, "X-Quorate-Request", "1"); !strings.Contains(a.Body, api.RestartRunning) || len(waiting) > 0 {
		t.Fatalf("without the header: %+v", a)
	}

	go func() {
		respond := <-waiting
		stop()
		<-stopped
		respond(api.Restart{State: api.RestartDone})
	}()
	if a := apitest.Do(t, http.MethodPost, url, "X-Quorate-Request", "1", "X-Quorate-Wait", "true"); a.Code != http.StatusOK || !strings.Contains(a.Body, api.RestartDone) {
		t.Errorf("with the header: %+v", a)
	}
}
