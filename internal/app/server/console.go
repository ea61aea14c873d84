package server

import (
	"context"
	"iter"
	"net/http"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/console"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/app/statusline"
)

// consolePages returns the handlers of the web console, or nil if it is disabled. Every open page
// polls once per second, so the expensive callbacks are cached.
func (s *Server) console(o operator) map[string]http.Handler {
	if !s.conf.Admin.Console {
		return nil
	}
	manager := ""
	if s.conf.Admin.Manager.Enabled {
		manager = admin.ManagerPath
	}
	return console.New(console.Config{
		Replica:       s.conf.Replica.Name,
		Version:       s.options.Version,
		Manager:       manager,
		Log:           s.log,
		HeadlineParts: func(k *admin.Status) (string, string) { return statusline.Parts(k, time.Time{}) },
		MayStop: func(k *admin.Status, r *admin.Replica) (bool, string) {
			then := StoppingOf(k, r)
			return !then.Harmful(), then.String()
		},
		Registering: s.registering,
		Status:      lately(s.known),
		Workers:     lately(s.workers.list),
		Traffic:     s.hour,
		WorkersAt:   s.workersAt,
		StatusAt:    s.statusAt,
		History:     s.happened,
		Changes:     s.changes,
		Moment:      s.momentAt,
		Why:         s.why,
		Settings:    s.sharedNow,
		Drained: func(ctx context.Context, route, path string) admin.Drain {
			return o.drained(ctx, fsm.JVMRoute(route), fsm.Path(path))
		},
		Events: func(ctx context.Context, since admin.Since) (iter.Seq[admin.Event], error) {
			return s.entries.events(ctx, since, s.replica.State().Index)
		},
	}).Pages()
}

// registrationInfo describes the MCMP listeners for the console's onboarding instructions.
func (s *Server) registering() console.Registering {
	host := s.conf.Cluster.AdvertiseAddress
	if host == "" {
		host, _ = gossip.AdvertiseHost("0.0.0.0:0", "", nil) // cannot fail without seeds
	}
	listeners := s.conf.MCMP.Listeners
	return console.Registering{Host: host, TLS: len(listeners) > 0 && listeners[0].TLS != nil, Token: s.conf.MCMP.TokensFile != ""}
}
