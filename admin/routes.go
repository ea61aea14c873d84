package admin

import (
	"net/http"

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
		serve(s, CheckLive, s.checkLive),
		serve(s, CheckReady, s.checkReady),
		serve(s, CheckJoined, s.checkJoined),

		serve(s, GetStatus, currentOrHistorical(s.cfg.Status, s.cfg.StatusAt)),
		serve(s, GetTraffic, s.getTraffic),
		serve(s, RunDoctor, s.runDoctor),
		serve(s, GetBundle, s.getBundle),
		serve(s, GetOpenAPI, getOpenAPI),

		serve(s, GetCPUProfile, recordProfile(profiling.CPU)),
		serve(s, GetMutexProfile, recordProfile(profiling.Mutex)),
		serve(s, GetHeapProfile, snapshotProfile(profiling.Heap)),
		serve(s, GetGoroutineProfile, snapshotProfile(profiling.Goroutines)),

		serve(s, ExplainRouting, s.explainRouting),
		serve(s, StreamEvents, s.streamEvents),
		serve(s, GetHistory, s.getHistory),
		serve(s, GetChanges, s.getChanges),

		serve(s, ListWorkers, currentOrHistorical(s.cfg.Workers, s.cfg.WorkersAt)),
		serve(s, AddWorker, s.addWorker),
		serve(s, RemoveWorker, s.removeWorker),
		serve(s, DrainWorker, s.changeWorker(fsm.OpDrain)),
		serve(s, HoldWorker, s.changeWorker(fsm.OpHold)),
		serve(s, ReleaseWorker, s.changeWorker(fsm.OpRelease)),
		serve(s, GetWorkerDrain, s.getWorkerDrain),
		serve(s, SetWorkerWeight, s.setWorkerWeight),

		serve(s, DrainApplication, s.changeApplication(fsm.OpDrain)),
		serve(s, HoldApplication, s.changeApplication(fsm.OpHold)),
		serve(s, ReleaseApplication, s.changeApplication(fsm.OpRelease)),
		serve(s, GetApplicationDrain, s.getApplicationDrain),
		serve(s, ResolveSelector, resolveSelector),
		serve(s, ForgetOutage, s.forgetOutage),

		serve(s, GetSettings, s.getSettings),
		serve(s, ChangeSettings, s.changeSettings),
		serve(s, GetBackup, s.getBackup),
		serve(s, RestoreBackup, s.restoreBackup),

		serve(s, ListCertificates, s.listCertificates),
		serve(s, RenewCertificate, s.renewCertificate),
		serve(s, RotateAccountKey, s.rotateAccountKey),

		serve(s, InitCluster, s.initCluster),
		serve(s, RemoveReplica, s.removeReplica),
		serve(s, TransferLeadership, s.transferLeadership),
		serve(s, ListFloatingIPs, s.listFloatingIPs),
		serve(s, MoveFloatingIP, s.moveFloatingIP),
		serve(s, ReloadConfiguration, s.reloadConfiguration),
		serve(s, ReopenLogs, s.reopenLogs),
		serve(s, RestartReplica, s.restartReplica),
		serve(s, GetRestart, s.getRestart),

		serve(s, ListRollouts, s.listRollouts),
		serve(s, StartRollout, s.startRollout),
		serve(s, PauseRollout, s.changeRollout(fsm.RolloutPause)),
		serve(s, ResumeRollout, s.changeRollout(fsm.RolloutResume)),
		serve(s, PromoteRollout, s.changeRollout(fsm.RolloutPromote)),
		serve(s, RollBackRollout, s.changeRollout(fsm.RolloutRollBack)),
		serve(s, FinishRollout, s.changeRollout(fsm.RolloutFinish)),
		serve(s, SetLiveVersion, s.setLiveVersion),

		serve(s, ListRolls, s.listRolls),
		serve(s, StartRoll, s.startRoll),
		serve(s, UpdateRoll, changeRoll[*RollUpdateRequest]),
		serve(s, EndRoll, changeRoll[*RollEndRequest]),

		serve(s, GetWorkerReadiness, s.getWorkerReadiness),
		serve(s, SearchRequests, s.searchRequests),
		serve(s, GetRequest, s.getRequest),
		serve(s, GetSettingsHistory, s.getSettingsHistory),
		serve(s, ListHosts, s.listHosts),
		serve(s, ForgetHosts, s.forgetHosts),
		serve(s, FinalizeUpgrade, s.finalizeUpgrade),

		serve(s, ListTokens, s.listTokens),
		serve(s, AddToken, s.addToken),
		serve(s, RevokeToken, s.revokeToken),
	}
	if s.cfg.Metrics != nil {
		table = append(table, serve(s, GetMetrics, s.newMetricsHandler()))
	}
	return table
}

// pageRoutes lists the routes of the manager page and the console.
func (s *Server) pageRoutes() (table []route) {
	home := GetStatus.Path
	if s.cfg.Manager != nil {
		home = ManagerPath
		m := newManager(s, *s.cfg.Manager)
		for _, path := range managerPaths { // a command in the query requires a higher role: see roleFor
			table = append(table,
				route{pattern: "GET " + path, role: roleView, authorize: m.authorize, handler: m.at(path).ServeHTTP},
				route{pattern: "GET " + path + "/{$}", role: roleView, authorize: m.authorize, handler: m.at(path + "/").ServeHTTP})
		}
	}
	if s.cfg.Console == nil {
		table = append(table, route{pattern: "GET /{$}", role: roleNone, handler: http.RedirectHandler(home, http.StatusFound).ServeHTTP})
	}
	for pattern, page := range s.cfg.Console {
		table = append(table, route{pattern: pattern, role: roleView, authorize: s.authorizeBrowser, handler: s.untilShutdown(page)})
	}
	return table
}
