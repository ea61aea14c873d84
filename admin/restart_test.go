package admin

import (
	"context"
	"net/http"
	"strings"
	"testing"
)

func TestResultOfARestartOutlastsTheAdminPort(t *testing.T) {
	waiting := make(chan func(Restart), 1)
	s := openServer(t, func(c *Config) {
		c.Restart = func() (Restart, error) { return Restart{State: RestartRunning}, nil }
		c.AfterRestart = func(f func(Restart)) { waiting <- f }
	})
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- s.Run(ctx) }()
	url := "http://" + s.Addr().String() + RestartReplica.Path
	if a := do(t, http.MethodPost, url, "X-Quorate-Request", "1"); !strings.Contains(a.body, RestartRunning) || len(waiting) > 0 {
		t.Fatalf("without the header: %+v", a)
	}

	go func() {
		respond := <-waiting
		stop()
		<-stopped
		respond(Restart{State: RestartDone})
	}()
	if a := do(t, http.MethodPost, url, "X-Quorate-Request", "1", "X-Quorate-Wait", "true"); a.code != http.StatusOK || !strings.Contains(a.body, RestartDone) {
		t.Errorf("with the header: %+v", a)
	}
}
