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
)

// consolePages returns the handlers of the web console, or nil if it is disabled. Every open page
// polls once per second, so the expensive callbacks are cached.
func (s *Server) consolePages(o operator) map[string]http.Handler {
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
		Status:          cachePerSecond(s.currentStatus),
		Workers:         cachePerSecond(s.workers.list),
		UnservedWithout: s.workers.unservedWithout,
		Traffic:         s.trafficHistory,
		WorkersAt:       s.workersAt,
		StatusAt:        s.statusAt,
		History: func(q api.HistoryQuery) (api.History, error) {
			q.Observations = true
			return s.handleHistory(q)
		},
		Changes:  s.handleChanges,
		Moment:   s.resolveMoment,
		Why:      s.handleWhy,
		Settings: s.handleSettings,
		Requests: s.searchRequests,
		Request:  s.findRequest,
		Counters: s.collectCounters,
		Drained:  o.drainStatus,
		Events:   s.handleEvents,

		SettingsHistory: s.recentSettingsHistory,
	}).Pages()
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
