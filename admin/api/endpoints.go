package api

import (
	"net/http"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/requestlog"
)

// This file declares the endpoints of the admin API. routes.go connects each to its handler. The
// comments of the declarations, and those of their types' fields, are also the text of
// openapi.json and of the reference in docs/api.md.

// Limits of request bodies that exceed endpoint.DefaultMaxBody.
const (
	maxPageBody = 8 * fsm.MaxPage   // JSON needs up to six bytes for each byte of a maintenance page
	maxSettings = fsm.MaxEntryBytes // settings can include long error pages

	// MaxBackupBytes is the size of the largest backup that POST /api/v1/restore accepts.
	MaxBackupBytes = 256 << 20
)

const (
	// CommandTimeout limits the time for an operator command, including reading the state. It equals
	// the timeout for MCMP messages.
	CommandTimeout = 5 * time.Second
	// longCommandTimeout is for commands that can involve the whole state or thousands of rules.
	longCommandTimeout = 30 * time.Second
)

// Health
var (
	// CheckLive returns 200 while the process responds.
	CheckLive = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "CheckLive", Method: http.MethodGet, Path: "/health/live", Role: RoleNone, MediaType: "text/plain",
	}

	// CheckReady reports whether this replica should receive traffic.
	//
	// It returns 200 with `ok`, or 503 with the [reasons](#readiness-reasons).
	CheckReady = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "CheckReady", Method: http.MethodGet, Path: "/health/ready", Role: RoleNone, MediaType: "text/plain",
		Unavailable: NotReady{},
	}

	// CheckJoined reports whether a rolling restart can continue.
	//
	// It is like `/health/ready`, but also fails unless the replica has caught up with a leader, no
	// voter is being replaced, and the replica either votes or reaches all wanted voters. Use it to
	// pace a [rolling restart](kubernetes.md#rolling-updates). Do not use it to direct traffic, because it
	// fails without a quorum.
	CheckJoined = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "CheckJoined", Method: http.MethodGet, Path: "/health/joined", Role: RoleNone, MediaType: "text/plain",
		Unavailable: NotReady{},
	}
)

// Monitoring
var (
	// GetStatus returns the status of the cluster and its problems.
	//
	// This replica knows past leaders and reachability only from its own observations. With `at`,
	// `replicas` is therefore empty for times before this replica started. The `traffic` counters of
	// an earlier status are always zero.
	GetStatus = endpoint.Endpoint[AtRequest, Status]{
		Name: "GetStatus", Method: http.MethodGet, Path: "/api/v1/status", Role: RoleView,
	}

	// GetTraffic returns the cluster's traffic statistics of the last hour.
	//
	// The data can be up to 5 s old. Regardless of traffic, the statistics use 100 KB of memory per
	// replica, plus 2 KB per CPU and per context path, and 2.5 KB per recently registered worker.
	// Session IDs are neither stored nor transmitted.
	GetTraffic = endpoint.Endpoint[endpoint.None, TrafficHistory]{
		Name: "GetTraffic", Method: http.MethodGet, Path: "/api/v1/traffic", Role: RoleView,
	}

	// GetMetrics returns this replica's [Prometheus metrics](metrics.md).
	GetMetrics = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "GetMetrics", Method: http.MethodGet, Path: "/metrics", Role: RoleView, MediaType: "text/plain",
	}

	// RunDoctor runs the checks of `quorate doctor` on this replica.
	RunDoctor = endpoint.Endpoint[endpoint.None, Findings]{
		Name: "RunDoctor", Method: http.MethodGet, Path: "/api/v1/doctor", Role: RoleView,
	}

	// GetBundle downloads a support bundle (`.tar.gz`) without secrets.
	GetBundle = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "GetBundle", Method: http.MethodGet, Path: "/api/v1/bundle", Role: RoleAdmin, MediaType: "application/gzip",
	}

	// GetOpenAPI returns the [OpenAPI description](#openapi-description) of this API.
	GetOpenAPI = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "GetOpenAPI", Method: http.MethodGet, Path: "/api/v1/openapi.json", Role: RoleNone, MediaType: "application/json",
	}
)

// Profiling
var (
	// GetCPUProfile records a [CPU profile](troubleshooting.md#profiling-a-replica) of this replica.
	//
	// The response arrives when the recording ends. While another CPU profile is being recorded, it is
	// 409 with the code `profile_running`.
	GetCPUProfile = endpoint.Endpoint[ProfileRequest, endpoint.None]{
		Name: "GetCPUProfile", Method: http.MethodGet, Path: "/api/v1/profiles/cpu", Role: RoleAdmin, MediaType: "application/octet-stream",
		Exclusive: true,
	}

	// GetMutexProfile records how long this replica waits for locks.
	//
	// The response arrives when the recording ends. While another mutex profile is being recorded, it
	// is 409 with the code `profile_running`.
	GetMutexProfile = endpoint.Endpoint[ProfileRequest, endpoint.None]{
		Name: "GetMutexProfile", Method: http.MethodGet, Path: "/api/v1/profiles/mutex", Role: RoleAdmin, MediaType: "application/octet-stream",
		Exclusive: true,
	}

	// GetHeapProfile returns a profile of this replica's memory, after a garbage collection.
	GetHeapProfile = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "GetHeapProfile", Method: http.MethodGet, Path: "/api/v1/profiles/heap", Role: RoleAdmin, MediaType: "application/octet-stream",
	}

	// GetGoroutineProfile returns a profile of this replica's goroutines.
	GetGoroutineProfile = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "GetGoroutineProfile", Method: http.MethodGet, Path: "/api/v1/profiles/goroutine", Role: RoleAdmin, MediaType: "application/octet-stream",
	}
)

// Request
var (
	// ExplainRouting explains how a request would be routed, without sending it to a worker.
	ExplainRouting = endpoint.Endpoint[WhyRequest, Why]{
		Name: "ExplainRouting", Method: http.MethodGet, Path: "/api/v1/why", Role: RoleView,
	}

	// SearchRequests searches the recent or running [requests](requests.md) of all replicas.
	//
	// The parameters correspond to the flags of `quorate requests`. The `view` role is not enough,
	// because paths and client addresses are personal data.
	SearchRequests = endpoint.Endpoint[RequestSearch, requestlog.Result]{
		Name: "SearchRequests", Method: http.MethodGet, Path: "/api/v1/requests", Role: RoleDrain,
	}

	// GetRequest finds one request on any replica, and explains it.
	//
	// An unknown ID gets 404, with `notes` on where each replica has looked.
	GetRequest = endpoint.Endpoint[RequestLookup, RequestReport]{
		Name: "GetRequest", Method: http.MethodGet, Path: "/api/v1/requests/{id}", Role: RoleDrain,
	}
)

// History
var (
	// StreamEvents streams one server-sent event for each applied change.
	//
	// Each event has an `id`, such as `47.0`, and JSON as its `data`. To resume a stream, reconnect
	// and send the last `id` in the `Last-Event-ID` header. When the replica closes a stream, it sends
	// the reason in a final comment line.
	//
	// If the replica's history does not reach back to the formation of the cluster, the response header
	// `History-Start` holds a JSON object with the `index` and `time` at which it starts.
	StreamEvents = endpoint.Endpoint[EventsRequest, Event]{
		Name: "StreamEvents", Method: http.MethodGet, Path: "/api/v1/events", Role: RoleView, MediaType: "text/event-stream",
	}

	// GetHistory returns a summary of past events, newest first.
	//
	// Related events are grouped into one item, for example when a worker enables fifty applications.
	// One request scans at most a million recorded changes. A request without `until` reads only the
	// events in memory, so polling every second is cheap.
	GetHistory = endpoint.Endpoint[HistoryQuery, History]{
		Name: "GetHistory", Method: http.MethodGet, Path: "/api/v1/history", Role: RoleView,
	}

	// GetChanges returns the differences between two points in time.
	GetChanges = endpoint.Endpoint[ChangesRequest, Changes]{
		Name: "GetChanges", Method: http.MethodGet, Path: "/api/v1/changes", Role: RoleView,
	}
)

// Worker
var (
	// ListWorkers lists the workers and their applications.
	ListWorkers = endpoint.Endpoint[AtRequest, Workers]{
		Name: "ListWorkers", Method: http.MethodGet, Path: "/api/v1/workers", Role: RoleView,
	}

	// AddWorker adds a [static worker](workers.md#static-workers).
	//
	// The warnings in the response do not prevent the change.
	AddWorker = endpoint.Endpoint[AddWorkerRequest, Added]{
		Name: "AddWorker", Method: http.MethodPost, Path: "/api/v1/workers", Role: RoleAdmin, MaxBody: maxSettings,
		Timeout: 2 * CommandTimeout, // the worker is probed before and after the change
	}

	// RemoveWorker removes a worker.
	//
	// A running mod_cluster worker registers again.
	RemoveWorker = endpoint.Endpoint[RemoveWorkerRequest, Dropped]{
		Name: "RemoveWorker", Method: http.MethodDelete, Path: "/api/v1/workers/{route}", Role: RoleAdmin, DryRunRole: RoleView,
	}

	// DrainWorker stops new sessions on a worker.
	DrainWorker = endpoint.Endpoint[WorkerIntentRequest, Drain]{
		Name: "DrainWorker", Method: http.MethodPost, Path: "/api/v1/workers/{route}/drain", Role: RoleDrain, DryRunRole: RoleView,
		AdmitsDeploy: true,
	}

	// HoldWorker stops all requests to a worker.
	HoldWorker = endpoint.Endpoint[WorkerIntentRequest, Drain]{
		Name: "HoldWorker", Method: http.MethodPost, Path: "/api/v1/workers/{route}/hold", Role: RoleDrain, DryRunRole: RoleView,
		AdmitsDeploy: true,
	}

	// ReleaseWorker returns a drained or held worker to service. It does not change which version of an
	// application is [live](rollouts.md#the-live-version).
	ReleaseWorker = endpoint.Endpoint[WorkerIntentRequest, Drain]{
		Name: "ReleaseWorker", Method: http.MethodPost, Path: "/api/v1/workers/{route}/release", Role: RoleDrain, DryRunRole: RoleView,
		AdmitsDeploy: true,
	}

	// GetWorkerDrain returns the progress of a worker's drain.
	GetWorkerDrain = endpoint.Endpoint[WorkerDrainRequest, Drain]{
		Name: "GetWorkerDrain", Method: http.MethodGet, Path: "/api/v1/workers/{route}/drain", Role: RoleView,
	}

	// GetWorkerReadiness reports whether a worker can accept new sessions on every replica.
	//
	// It makes every replica check the worker and its applications now.
	GetWorkerReadiness = endpoint.Endpoint[ReadinessRequest, Readiness]{
		Name: "GetWorkerReadiness", Method: http.MethodGet, Path: "/api/v1/workers/{route}/ready", Role: RoleView,
	}

	// SetWorkerWeight scales a worker's share of new sessions.
	//
	// It sets a [weight override](routing.md#weight-override). The response is 404 for an unknown
	// worker, and 409 until all replicas are upgraded.
	SetWorkerWeight = endpoint.Endpoint[WeightRequest, WeightResult]{
		Name: "SetWorkerWeight", Method: http.MethodPost, Path: "/api/v1/workers/{route}/weight", Role: RoleDrain,
	}
)

// Application
var (
	// DrainApplication stops new sessions of an application on all workers.
	//
	// The drain includes workers that register later. The response is 409 while any replica runs a
	// version that cannot drain or hold an application on all workers.
	DrainApplication = endpoint.Endpoint[IntentRequest, Drain]{
		Name: "DrainApplication", Method: http.MethodPost, Path: "/api/v1/contexts/drain", Role: RoleDrain, DryRunRole: RoleView,
		AdmitsDeploy: true, MaxBody: maxPageBody,
	}

	// HoldApplication stops all requests to an application on all workers.
	//
	// Like a [drain](#post-apiv1contextsdrain), the hold includes workers that register later, and
	// needs replicas that support it.
	HoldApplication = endpoint.Endpoint[IntentRequest, Drain]{
		Name: "HoldApplication", Method: http.MethodPost, Path: "/api/v1/contexts/hold", Role: RoleDrain, DryRunRole: RoleView,
		AdmitsDeploy: true, MaxBody: maxPageBody,
	}

	// ReleaseApplication ends the drain or hold of an application on all workers.
	ReleaseApplication = endpoint.Endpoint[IntentRequest, Drain]{
		Name: "ReleaseApplication", Method: http.MethodPost, Path: "/api/v1/contexts/release", Role: RoleDrain, DryRunRole: RoleView,
		AdmitsDeploy: true, MaxBody: maxPageBody,
	}

	// GetApplicationDrain returns the progress of an application's drain.
	GetApplicationDrain = endpoint.Endpoint[ApplicationDrainRequest, Drain]{
		Name: "GetApplicationDrain", Method: http.MethodGet, Path: "/api/v1/contexts/drain", Role: RoleView,
	}

	// ResolveSelector returns the declared site that the name of an application selects.
	ResolveSelector = endpoint.Endpoint[SelectorRequest, Selector]{
		Name: "ResolveSelector", Method: http.MethodGet, Path: "/api/v1/contexts/resolve", Role: RoleView,
	}

	// ForgetOutage ends the [outage](applications.md#outages) of an application that will not return.
	//
	// Without a matching outage, the response is 409 if the application has a registered worker or
	// `min_workers`, and 404 otherwise.
	ForgetOutage = endpoint.Endpoint[ForgetOutageRequest, Forgotten]{
		Name: "ForgetOutage", Method: http.MethodPost, Path: "/api/v1/contexts/forget", Role: RoleAdmin,
	}

	// ListHosts lists the [remembered host names](aliases.md#remembered-host-names).
	ListHosts = endpoint.Endpoint[endpoint.None, Hosts]{
		Name: "ListHosts", Method: http.MethodGet, Path: "/api/v1/hosts", Role: RoleView,
	}

	// ForgetHosts forgets host names that no worker has.
	//
	// The response is 404 if a name is not remembered, and 409 if it has a worker or an outage.
	ForgetHosts = endpoint.Endpoint[ForgetHostsRequest, ForgottenHosts]{
		Name: "ForgetHosts", Method: http.MethodPost, Path: "/api/v1/hosts/forget", Role: RoleAdmin, MaxBody: fsm.MaxCommandBytes,
	}

	// PurgeCache deletes cached responses on all replicas.
	//
	// It succeeds only if every replica confirms the purge within 2 s. Otherwise the response is 503 with
	// the code `purge_unconfirmed`, and each replica applies the purge when it catches up. The response is
	// 409 until the upgrade to 0.10.0 is finalized.
	PurgeCache = endpoint.Endpoint[PurgeRequest, PurgeResult]{
		Name: "PurgeCache", Method: http.MethodPost, Path: "/api/v1/cache/purge", Role: RoleDrain, AdmitsDeploy: true,
	}
)

// Rollout
var (
	// ListRollouts lists the rollouts with their figures, and the live versions.
	ListRollouts = endpoint.Endpoint[endpoint.None, Rollouts]{
		Name: "ListRollouts", Method: http.MethodGet, Path: "/api/v1/rollouts", Role: RoleView,
	}

	// StartRollout starts a canary or blue/green deployment.
	//
	// The settings that the body omits come from the application's
	// [`rollout`](configuration.md#sharedapplications) section.
	StartRollout = endpoint.Endpoint[RolloutRequest, RolloutResult]{
		Name: "StartRollout", Method: http.MethodPost, Path: "/api/v1/rollouts/start", Role: RoleAdmin,
		AdmitsDeploy: true,
	}

	// PauseRollout keeps a rollout at its step.
	PauseRollout = endpoint.Endpoint[RolloutActionRequest, RolloutResult]{
		Name: "PauseRollout", Method: http.MethodPost, Path: "/api/v1/rollouts/pause", Role: RoleDrain,
		AdmitsDeploy: true,
	}

	// ResumeRollout continues a paused rollout.
	ResumeRollout = endpoint.Endpoint[RolloutActionRequest, RolloutResult]{
		Name: "ResumeRollout", Method: http.MethodPost, Path: "/api/v1/rollouts/resume", Role: RoleAdmin,
		AdmitsDeploy: true,
	}

	// PromoteRollout begins the next step of a rollout.
	PromoteRollout = endpoint.Endpoint[RolloutActionRequest, RolloutResult]{
		Name: "PromoteRollout", Method: http.MethodPost, Path: "/api/v1/rollouts/promote", Role: RoleAdmin,
		AdmitsDeploy: true,
	}

	// RollBackRollout sends all new sessions to the old version.
	RollBackRollout = endpoint.Endpoint[RolloutActionRequest, RolloutResult]{
		Name: "RollBackRollout", Method: http.MethodPost, Path: "/api/v1/rollouts/rollback", Role: RoleDrain,
		AdmitsDeploy: true,
	}

	// FinishRollout ends a rollout. Unless it was rolled back, its new version becomes the live one.
	FinishRollout = endpoint.Endpoint[RolloutActionRequest, RolloutResult]{
		Name: "FinishRollout", Method: http.MethodPost, Path: "/api/v1/rollouts/finish", Role: RoleAdmin,
		AdmitsDeploy: true,
	}

	// SetLiveVersion names the workers that get the new sessions of an application, without a rollout.
	SetLiveVersion = endpoint.Endpoint[LiveVersionRequest, LiveVersionResult]{
		Name: "SetLiveVersion", Method: http.MethodPost, Path: "/api/v1/rollouts/set-live", Role: RoleAdmin,
		AdmitsDeploy: true,
	}
)

// Rolling deployment
var (
	// ListRolls lists the unfinished rolling deployments, with the judgement of their updated workers.
	ListRolls = endpoint.Endpoint[endpoint.None, Rolls]{
		Name: "ListRolls", Method: http.MethodGet, Path: "/api/v1/rolls", Role: RoleView,
	}

	// StartRoll records the plan of a rolling deployment.
	//
	// The record changes no worker. It lets the cluster compare the updated workers with the others, and
	// another command resume the deployment.
	StartRoll = endpoint.Endpoint[RollStartRequest, RollResult]{
		Name: "StartRoll", Method: http.MethodPost, Path: "/api/v1/rolls/start", Role: RoleDrain, DryRunRole: RoleView, MaxBody: fsm.MaxCommandBytes,
		AdmitsDeploy: true,
	}

	// UpdateRoll records the progress of a rolling deployment, or that it has stopped.
	UpdateRoll = endpoint.Endpoint[RollUpdateRequest, RollResult]{
		Name: "UpdateRoll", Method: http.MethodPost, Path: "/api/v1/rolls/update", Role: RoleDrain, MaxBody: fsm.MaxCommandBytes,
		AdmitsDeploy: true,
	}

	// EndRoll deletes the record of a rolling deployment.
	EndRoll = endpoint.Endpoint[RollEndRequest, RollResult]{
		Name: "EndRoll", Method: http.MethodPost, Path: "/api/v1/rolls/end", Role: RoleDrain,
		AdmitsDeploy: true,
	}
)

// Settings
var (
	// GetSettings returns the shared settings.
	GetSettings = endpoint.Endpoint[AtRequest, SharedKeys]{
		Name: "GetSettings", Method: http.MethodGet, Path: "/api/v1/settings", Role: RoleView,
	}

	// ChangeSettings changes shared settings atomically.
	//
	// The body is a configuration in JSON or YAML; `Content-Type: application/json` requires JSON.
	// Sections other than `shared` are not applied, but in a JSON body they must still be valid. The
	// body cannot refer to files, so put the text of error pages in `error_pages`.
	//
	// If the caller lacks the `admin` role, a dry run does not report whether the secrets in the
	// request differ from the stored secrets. `doubts` then notes that secrets were not compared.
	ChangeSettings = endpoint.Endpoint[SettingsRequest, Settings]{
		Name: "ChangeSettings", Method: http.MethodPost, Path: "/api/v1/settings", Role: RoleAdmin, DryRunRole: RoleView,
		MaxBody: maxSettings, Timeout: longCommandTimeout,
	}

	// GetSettingsHistory lists the latest changes of the shared settings.
	GetSettingsHistory = endpoint.Endpoint[SettingsHistoryRequest, SettingsHistory]{
		Name: "GetSettingsHistory", Method: http.MethodGet, Path: "/api/v1/settings/history", Role: RoleView,
	}

	// GetBackup downloads a [backup](backup.md).
	//
	// Without a token, the request needs the header `X-Quorate-Request: 1`.
	//
	// If no quorum has confirmed the state, the `Age` header gives an upper bound on its age in
	// seconds.
	GetBackup = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "GetBackup", Method: http.MethodGet, Path: "/api/v1/backup", Role: RoleAdmin, MediaType: "application/octet-stream",
	}

	// RestoreBackup replaces the state with a backup, and lists the differences.
	//
	// If a concurrent change makes the cluster reject a part of the backup, the response is 409 with
	// the code `incomplete_restore`. Unlike other dry runs, this one requires the `admin` role,
	// because it compares secrets and decodes a large body.
	RestoreBackup = endpoint.Endpoint[RestoreRequest, Restored]{
		Name: "RestoreBackup", Method: http.MethodPost, Path: "/api/v1/restore", Role: RoleAdmin, DryRunRole: RoleAdmin,
		MaxBody: MaxBackupBytes, StreamBody: true, Timeout: longCommandTimeout,
	}
)

// Security
var (
	// ListTokens lists the [tokens](security.md#authentication-and-roles) without their secrets.
	ListTokens = endpoint.Endpoint[endpoint.None, Tokens]{
		Name: "ListTokens", Method: http.MethodGet, Path: "/api/v1/tokens", Role: RoleAdmin,
	}

	// AddToken creates a token, and returns it once.
	AddToken = endpoint.Endpoint[AddTokenRequest, TokenChange]{
		Name: "AddToken", Method: http.MethodPost, Path: "/api/v1/tokens", Role: RoleAdmin,
	}

	// RevokeToken revokes a token on all replicas.
	RevokeToken = endpoint.Endpoint[RevokeTokenRequest, TokenChange]{
		Name: "RevokeToken", Method: http.MethodPost, Path: "/api/v1/tokens/revoke", Role: RoleAdmin,
	}

	// ListCertificates lists the TLS certificates.
	ListCertificates = endpoint.Endpoint[endpoint.None, Certificates]{
		Name: "ListCertificates", Method: http.MethodGet, Path: "/api/v1/certificates", Role: RoleView,
	}

	// RenewCertificate makes the leader order a host's ACME certificate now.
	RenewCertificate = endpoint.Endpoint[RenewalRequest, CertificateRenewal]{
		Name: "RenewCertificate", Method: http.MethodPost, Path: "/api/v1/certificates/{host}/renew", Role: RoleAdmin,
	}

	// RotateAccountKey makes the leader replace the key of the [ACME account](acme.md#the-account).
	RotateAccountKey = endpoint.Endpoint[endpoint.None, KeyRotation]{
		Name: "RotateAccountKey", Method: http.MethodPost, Path: "/api/v1/certificates/rotate-account-key", Role: RoleAdmin,
	}
)

// Replica
var (
	// InitCluster forms a cluster with this replica as its only member.
	InitCluster = endpoint.Endpoint[endpoint.None, Formed]{
		Name: "InitCluster", Method: http.MethodPost, Path: "/api/v1/init", Role: RoleAdmin, Local: true,
	}

	// RemoveReplica permanently removes a replica from the cluster.
	RemoveReplica = endpoint.Endpoint[RemoveReplicaRequest, Removed]{
		Name: "RemoveReplica", Method: http.MethodDelete, Path: "/api/v1/replicas/{replica}", Role: RoleAdmin, ChangesMembers: true,
	}

	// TransferLeadership transfers leadership to another replica.
	TransferLeadership = endpoint.Endpoint[TransferRequest, TransferResult]{
		Name: "TransferLeadership", Method: http.MethodPost, Path: "/api/v1/transfer", Role: RoleAdmin, ChangesMembers: true,
	}

	// ListFloatingIPs lists the [floating IP addresses](floating-ips.md).
	ListFloatingIPs = endpoint.Endpoint[endpoint.None, FloatingIPs]{
		Name: "ListFloatingIPs", Method: http.MethodGet, Path: "/api/v1/floating-ips", Role: RoleView,
	}

	// MoveFloatingIP starts a planned move of a floating IP address.
	MoveFloatingIP = endpoint.Endpoint[MoveRequest, FloatingIPMove]{
		Name: "MoveFloatingIP", Method: http.MethodPost, Path: "/api/v1/floating-ips/{address}/move", Role: RoleAdmin,
	}

	// FinalizeUpgrade [finalizes an upgrade](upgrades.md#finalize-the-upgrade), which enables the
	// newest log schema.
	FinalizeUpgrade = endpoint.Endpoint[FinalizeRequest, Finalized]{
		Name: "FinalizeUpgrade", Method: http.MethodPost, Path: "/api/v1/upgrade/finalize", Role: RoleAdmin, DryRunRole: RoleView,
		Timeout: longCommandTimeout,
	}

	// ReloadConfiguration [reloads](operations.md#reloading-the-configuration) this replica's
	// configuration.
	//
	// An invalid configuration gets 409.
	ReloadConfiguration = endpoint.Endpoint[endpoint.None, ReloadResult]{
		Name: "ReloadConfiguration", Method: http.MethodPost, Path: "/api/v1/reload", Role: RoleAdmin, Local: true,
	}

	// RestartReplica begins to [replace this replica's process](operations.md#restarting-a-replica).
	//
	// A replica that cannot restart in place, as in a container, responds with 409. Over HTTP/1.1, a client can wait for the
	// result, which then arrives even if the admin port has changed. If the state is still `running`, poll `GET /api/v1/restart`.
	RestartReplica = endpoint.Endpoint[RestartRequest, Restart]{
		Name: "RestartReplica", Method: http.MethodPost, Path: "/api/v1/restart", Role: RoleAdmin, Local: true,
	}

	// GetRestart describes this replica's last restart in place.
	GetRestart = endpoint.Endpoint[endpoint.None, Restart]{
		Name: "GetRestart", Method: http.MethodGet, Path: "/api/v1/restart", Role: RoleAdmin,
	}

	// ReopenLogs reopens this replica's log files after rotation.
	ReopenLogs = endpoint.Endpoint[endpoint.None, endpoint.None]{
		Name: "ReopenLogs", Method: http.MethodPost, Path: "/api/v1/logs/reopen", Role: RoleAdmin, Local: true,
	}
)

// AtRequest selects the current state or an earlier one.
type AtRequest struct {
	At string `query:"at" json:"-"` // an earlier point in time; the default is now
}
