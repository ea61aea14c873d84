package hostenv

import (
	"context"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/windows/svc"
)

func TestServiceReportsItsLifeCycle(t *testing.T) {
	var s *service
	s = newService(func(ctx context.Context) int {
		v := &Supervisor{send: s.notify}
		v.Tell("READY=1")
		<-ctx.Done()
		v.Reloading()()
		v.Stopping(90 * time.Second)
		return 2
	})
	requests, report := make(chan svc.ChangeRequest, 1), make(chan svc.Status)
	go func() {
		defer close(report)
		if specific, code := s.Execute(nil, requests, report); !specific || code != 2 {
			t.Errorf("Execute = %t, %d, want the service-specific exit code 2", specific, code)
		}
	}()
	var states []svc.State
	var last svc.Status
	for last = range report {
		if states = append(states, last.State); last.State == svc.Running {
			requests <- svc.ChangeRequest{Cmd: svc.Stop}
		}
	}
	if want := []svc.State{svc.StartPending, svc.Running, svc.StopPending}; !slices.Equal(slices.Compact(states), want) || last.WaitHint != 90_000 {
		t.Errorf("states %v with a wait hint of %d ms, want %v and 90000", states, last.WaitHint, want)
	}
}
