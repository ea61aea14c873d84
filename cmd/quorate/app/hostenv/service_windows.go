package hostenv

import (
	"context"
	"errors"
	"math"
	"strconv"
	"strings"

	"golang.org/x/sys/windows/svc"
)

var errServiceStopped = errors.New("the service was asked to stop")

// service runs a main function under the service control manager. It implements svc.Handler.
type service struct {
	main     func(context.Context) int
	statuses chan svc.Status // from notify to Execute
	exited   chan struct{}   // closed when main has returned
	exitCode int
}

func newService(main func(context.Context) int) *service {
	return &service{main: main, statuses: make(chan svc.Status), exited: make(chan struct{})}
}

// Execute runs main, and relays the requests of the service control manager and the state of the
// replica until main returns.
func (s *service) Execute(_ []string, requests <-chan svc.ChangeRequest, report chan<- svc.Status) (serviceSpecific bool, exitCode uint32) {
	ctx, stop := context.WithCancelCause(context.Background())
	defer stop(nil)
	go func() {
		defer close(s.exited)
		s.exitCode = s.main(ctx)
	}()
	for status := (svc.Status{State: svc.StartPending, WaitHint: 30_000}); ; {
		report <- status
		select {
		case <-s.exited:
			return s.exitCode != 0, uint32(s.exitCode)
		case next := <-s.statuses:
			if status.State != svc.StopPending || next.State == svc.StopPending { // a reload can finish during the shutdown
				status = next
			}
		case r := <-requests:
			if r.Cmd == svc.Stop || r.Cmd == svc.PreShutdown || r.Cmd == svc.Shutdown {
				status = svc.Status{State: svc.StopPending, WaitHint: 30_000}
				stop(errServiceStopped)
			}
		}
	}
}

// notify translates the sd_notify(3) assignments that have a counterpart into service states.
func (s *service) notify(assignments []string) error {
	for _, assignment := range assignments {
		var status svc.Status
		switch name, value, _ := strings.Cut(assignment, "="); name {
		case "READY":
			// PreShutdown comes before Shutdown, which allows only a few seconds.
			status = svc.Status{State: svc.Running, Accepts: svc.AcceptStop | svc.AcceptPreShutdown | svc.AcceptShutdown}
		case "EXTEND_TIMEOUT_USEC":
			microseconds, _ := strconv.ParseUint(value, 10, 64)
			status = svc.Status{State: svc.StopPending, CheckPoint: 1, WaitHint: uint32(min(microseconds/1000, math.MaxUint32))}
		default:
			continue
		}
		select {
		case s.statuses <- status:
		case <-s.exited:
		}
	}
	return nil
}
