package server

import (
	"net/http"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/console"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/statusline"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/syncutil"
)

// consolePages returns the handlers of the web console, or nil if it is disabled. Every open page
// polls once per second, so the expensive callbacks are cached.
func (s *Server) consolePages() map[string]http.Handler {
	if !s.cfg.Admin.Console {
		return nil
	}
	manager := ""
	if s.cfg.Admin.Manager.Enabled {
		manager = admin.ManagerPath
	}
	return console.New(console.Config{
		Replica:       s.cfg.Replica.Name,
		Version:       s.options.Version,
		Manager:       manager,
		Log:           s.log,
		HeadlineParts: func(k *api.Status) (string, string) { return statusline.Parts(k, time.Time{}) },
		MayStop: func(k *api.Status, r *api.Replica) (bool, string) {
			then := clusterstatus.StoppingOf(k, r)
			return !then.Harmful(), then.String()
		},
		Registering:     s.registrationInfo,
		Status:          syncutil.CacheWhile(time.Second, s.consoleVersion, s.currentStatus),
		Workers:         syncutil.CacheWhile(time.Second, s.consoleVersion, s.queries.Workers),
		UnservedWithout: s.control.UnservedWithout,
		Traffic:         s.queries.Traffic,
		WorkersAt:       s.queries.WorkersAt,
		StatusAt:        s.queries.StatusAt,
		History: func(q api.HistoryQuery) (api.History, error) {
			q.Observations = true
			return s.queries.History(q)
		},
		Changes:  s.queries.Changes,
		Moment:   s.queries.Moment,
		Why:      s.queries.Why,
		Settings: s.queries.Settings,
		Requests: s.queries.Requests,
		Request:  s.queries.Request,
		Counters: s.queries.Counters,
		Drained:  s.queries.Drained,

		SettingsHistory: s.queries.RecentSettingsHistory,
	}).Pages()
}

// A consoleVersion changes with every action of an operator, whose result the console must show at once.
type consoleVersion struct {
	operatorEntry uint64
	leader        string
}

func (s *Server) consoleVersion() consoleVersion {
	return consoleVersion{s.operatorEntry.Load(), s.replica.Status().Leader}
}

// registrationInfo describes the MCMP listeners for the console's onboarding instructions.
func (s *Server) registrationInfo() console.Registering {
	host := s.cfg.Cluster.AdvertiseAddress
	if host == "" {
		host, _ = gossip.AdvertiseHost("0.0.0.0:0", "", nil) // cannot fail without seeds
	}
	listeners := s.cfg.MCMP.Listeners
	return console.Registering{Host: host, TLS: len(listeners) > 0 && listeners[0].TLS != nil, Token: s.cfg.MCMP.TokensFile != ""}
}
