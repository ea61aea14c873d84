package admin

import (
	"net/http"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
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

		serve(s, api.GetStatus, s.getStatus),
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

		serve(s, api.ListWorkers, s.listWorkers),
		decide(s, api.AddWorker, (*control.Call).AddWorker),
		decide(s, api.RemoveWorker, (*control.Call).RemoveWorker),
		decide(s, api.DrainWorker, control.ChangeWorker(fsm.OpDrain)),
		decide(s, api.HoldWorker, control.ChangeWorker(fsm.OpHold)),
		decide(s, api.ReleaseWorker, control.ChangeWorker(fsm.OpRelease)),
		decide(s, api.GetWorkerDrain, (*control.Call).GetWorkerDrain),
		decide(s, api.SetWorkerWeight, (*control.Call).SetWorkerWeight),

		decide(s, api.DrainApplication, control.ChangeApplication(fsm.OpDrain)),
		decide(s, api.HoldApplication, control.ChangeApplication(fsm.OpHold)),
		decide(s, api.ReleaseApplication, control.ChangeApplication(fsm.OpRelease)),
		decide(s, api.GetApplicationDrain, (*control.Call).GetApplicationDrain),
		decide(s, api.ResolveSelector, (*control.Call).ResolveSelector),
		decide(s, api.ForgetOutage, (*control.Call).ForgetOutage),

		serve(s, api.GetSettings, s.getSettings),
		serve(s, api.ChangeSettings, changeSettings),
		serve(s, api.GetBackup, s.getBackup),
		serve(s, api.RestoreBackup, restoreBackup),

		decide(s, api.ListCertificates, (*control.Call).ListCertificates),
		decide(s, api.RenewCertificate, (*control.Call).RenewCertificate),
		decide(s, api.RotateAccountKey, (*control.Call).RotateAccountKey),

		decide(s, api.InitCluster, (*control.Call).InitCluster),
		decide(s, api.RemoveReplica, (*control.Call).RemoveReplica),
		decide(s, api.TransferLeadership, (*control.Call).TransferLeadership),
		decide(s, api.ListFloatingIPs, (*control.Call).ListFloatingIPs),
		decide(s, api.MoveFloatingIP, (*control.Call).MoveFloatingIP),
		serve(s, api.ReloadConfiguration, s.reloadConfiguration),
		serve(s, api.ReopenLogs, s.reopenLogs),
		serve(s, api.RestartReplica, s.restartReplica),
		serve(s, api.GetRestart, s.getRestart),

		decide(s, api.ListRollouts, (*control.Call).ListRollouts),
		decide(s, api.StartRollout, (*control.Call).StartRollout),
		decide(s, api.PauseRollout, control.ChangeRollout(fsm.RolloutPause)),
		decide(s, api.ResumeRollout, control.ChangeRollout(fsm.RolloutResume)),
		decide(s, api.PromoteRollout, control.ChangeRollout(fsm.RolloutPromote)),
		decide(s, api.RollBackRollout, control.ChangeRollout(fsm.RolloutRollBack)),
		decide(s, api.FinishRollout, control.ChangeRollout(fsm.RolloutFinish)),
		decide(s, api.SetLiveVersion, (*control.Call).SetLiveVersion),

		decide(s, api.ListRolls, (*control.Call).ListRolls),
		decide(s, api.StartRoll, (*control.Call).StartRoll),
		decide(s, api.UpdateRoll, control.ChangeRoll[*api.RollUpdateRequest]),
		decide(s, api.EndRoll, control.ChangeRoll[*api.RollEndRequest]),

		decide(s, api.GetWorkerReadiness, (*control.Call).GetWorkerReadiness),
		serve(s, api.SearchRequests, s.searchRequests),
		serve(s, api.GetRequest, s.getRequest),
		serve(s, api.GetSettingsHistory, s.getSettingsHistory),
		serve(s, api.ListHosts, s.listHosts),
		decide(s, api.ForgetHosts, (*control.Call).ForgetHosts),
		decide(s, api.PurgeCache, (*control.Call).PurgeCache),
		decide(s, api.FinalizeUpgrade, (*control.Call).FinalizeUpgrade),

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
	}
	for pattern, page := range s.cfg.Manager {
		table = append(table, route{pattern: pattern, role: api.RoleView, authorize: s.authorizeLink, handler: page.ServeHTTP})
	}
	if s.cfg.Console == nil {
		table = append(table, route{pattern: "GET /{$}", role: api.RoleNone, handler: http.RedirectHandler(home, http.StatusFound).ServeHTTP})
	}
	for pattern, page := range s.cfg.Console {
		table = append(table, route{pattern: pattern, role: api.RoleView, authorize: s.authorizeBrowser, handler: s.untilShutdown(page)})
	}
	return table
}

// ManagerPath is the URL path of the manager page.
const ManagerPath = "/mod_cluster-manager"
