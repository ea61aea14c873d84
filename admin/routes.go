package admin

import (
	"net/http"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/profiling"
)

// route is one endpoint or page of the admin port. The router enforces everything that it declares
// before the handler runs.
type route struct {
	pattern string // "METHOD PATH", in the syntax of http.ServeMux. GET includes HEAD
	role    string // the lowest role that may call the route
	handler http.HandlerFunc

	// authorize checks the role in the way that suits the route's clients. It defaults to
	// Server.authorize.
	authorize authorizer

	endpoint endpoint.Description // the zero value for a page
}

// routeTable lists everything that the admin port serves.
func (s *Server) routeTable() []route { return append(s.apiRoutes(), s.pageRoutes()...) }

// apiRoutes connects each endpoint to its handler.
func (s *Server) apiRoutes() []route {
	table := []route{
		serve(s, api.CheckLive, s.checkLive),
		serve(s, api.CheckReady, s.checkReady),
		serve(s, api.CheckJoined, s.checkJoined),

		serve(s, api.GetStatus, currentOrHistorical(s.cfg.Status, s.cfg.StatusAt)),
		serve(s, api.GetTraffic, s.getTraffic),
		serve(s, api.RunDoctor, s.runDoctor),
		serve(s, api.GetBundle, s.getBundle),
		serve(s, api.GetOpenAPI, getOpenAPI),

		serve(s, api.GetCPUProfile, recordProfile(profiling.CPU)),
		serve(s, api.GetMutexProfile, recordProfile(profiling.Mutex)),
		serve(s, api.GetHeapProfile, snapshotProfile(profiling.Heap)),
		serve(s, api.GetGoroutineProfile, snapshotProfile(profiling.Goroutines)),

		serve(s, api.ExplainRouting, s.explainRouting),
		serve(s, api.StreamEvents, s.streamEvents),
		serve(s, api.GetHistory, s.getHistory),
		serve(s, api.GetChanges, s.getChanges),

		serve(s, api.ListWorkers, currentOrHistorical(s.cfg.Workers, s.cfg.WorkersAt)),
		serve(s, api.AddWorker, s.addWorker),
		serve(s, api.RemoveWorker, s.removeWorker),
		serve(s, api.DrainWorker, s.changeWorker(fsm.OpDrain)),
		serve(s, api.HoldWorker, s.changeWorker(fsm.OpHold)),
		serve(s, api.ReleaseWorker, s.changeWorker(fsm.OpRelease)),
		serve(s, api.GetWorkerDrain, s.getWorkerDrain),
		serve(s, api.SetWorkerWeight, s.setWorkerWeight),

		serve(s, api.DrainApplication, s.changeApplication(fsm.OpDrain)),
		serve(s, api.HoldApplication, s.changeApplication(fsm.OpHold)),
		serve(s, api.ReleaseApplication, s.changeApplication(fsm.OpRelease)),
		serve(s, api.GetApplicationDrain, s.getApplicationDrain),
		serve(s, api.ResolveSelector, resolveSelector),
		serve(s, api.ForgetOutage, s.forgetOutage),

		serve(s, api.GetSettings, s.getSettings),
		serve(s, api.ChangeSettings, s.changeSettings),
		serve(s, api.GetBackup, s.getBackup),
		serve(s, api.RestoreBackup, s.restoreBackup),

		serve(s, api.ListCertificates, s.listCertificates),
		serve(s, api.RenewCertificate, s.renewCertificate),
		serve(s, api.RotateAccountKey, s.rotateAccountKey),

		serve(s, api.InitCluster, s.initCluster),
		serve(s, api.RemoveReplica, s.removeReplica),
		serve(s, api.TransferLeadership, s.transferLeadership),
		serve(s, api.ListFloatingIPs, s.listFloatingIPs),
		serve(s, api.MoveFloatingIP, s.moveFloatingIP),
		serve(s, api.ReloadConfiguration, s.reloadConfiguration),
		serve(s, api.ReopenLogs, s.reopenLogs),
		serve(s, api.RestartReplica, s.restartReplica),
		serve(s, api.GetRestart, s.getRestart),

		serve(s, api.ListRollouts, s.listRollouts),
		serve(s, api.StartRollout, s.startRollout),
		serve(s, api.PauseRollout, s.changeRollout(fsm.RolloutPause)),
		serve(s, api.ResumeRollout, s.changeRollout(fsm.RolloutResume)),
		serve(s, api.PromoteRollout, s.changeRollout(fsm.RolloutPromote)),
		serve(s, api.RollBackRollout, s.changeRollout(fsm.RolloutRollBack)),
		serve(s, api.FinishRollout, s.changeRollout(fsm.RolloutFinish)),
		serve(s, api.SetLiveVersion, s.setLiveVersion),

		serve(s, api.ListRolls, s.listRolls),
		serve(s, api.StartRoll, s.startRoll),
		serve(s, api.UpdateRoll, changeRoll[*api.RollUpdateRequest]),
		serve(s, api.EndRoll, changeRoll[*api.RollEndRequest]),

		serve(s, api.GetWorkerReadiness, s.getWorkerReadiness),
		serve(s, api.SearchRequests, s.searchRequests),
		serve(s, api.GetRequest, s.getRequest),
		serve(s, api.GetSettingsHistory, s.getSettingsHistory),
		serve(s, api.ListHosts, s.listHosts),
		serve(s, api.ForgetHosts, s.forgetHosts),
		serve(s, api.FinalizeUpgrade, s.finalizeUpgrade),

		serve(s, api.ListTokens, s.listTokens),
		serve(s, api.AddToken, s.addToken),
		serve(s, api.RevokeToken, s.revokeToken),
	}
	if s.cfg.Metrics != nil {
		table = append(table, serve(s, api.GetMetrics, s.newMetricsHandler()))
	}
	return table
}

// pageRoutes lists the routes of the manager page and the console.
func (s *Server) pageRoutes() (table []route) {
	home := api.GetStatus.Path
	if s.cfg.Manager != nil {
		home = ManagerPath
		m := newManager(s, *s.cfg.Manager)
		for _, path := range managerPaths { // a command in the query requires a higher role: see roleFor
			table = append(table,
				route{pattern: "GET " + path, role: api.RoleView, authorize: m.authorize, handler: m.at(path).ServeHTTP},
				route{pattern: "GET " + path + "/{$}", role: api.RoleView, authorize: m.authorize, handler: m.at(path + "/").ServeHTTP})
		}
	}
	if s.cfg.Console == nil {
		table = append(table, route{pattern: "GET /{$}", role: api.RoleNone, handler: http.RedirectHandler(home, http.StatusFound).ServeHTTP})
	}
	for pattern, page := range s.cfg.Console {
		table = append(table, route{pattern: pattern, role: api.RoleView, authorize: s.authorizeBrowser, handler: s.untilShutdown(page)})
	}
	return table
}
