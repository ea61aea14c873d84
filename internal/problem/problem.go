// Package problem is the catalog of problems that a replica can report, with the code, severity,
// meaning and remedy of each. It is the source for `quorate status`, `quorate doctor`, the admin
// API and docs/problems.md.
package problem

import "strings"

// Problem codes, as returned by `GET /api/v1/status`. They are a stable interface.
const (
	NoUsableWorker         = "no_usable_worker"
	FewWorkers             = "few_workers"
	AliasUnserved          = "alias_unserved"
	HostUnregistered       = "host_unregistered"
	RequestsWaiting        = "requests_waiting"
	ApplicationUnpublished = "application_unpublished"
	WorkerWithoutSite      = "worker_without_site"
	AliasesDiffer          = "aliases_differ"
	AccessRuleOpen         = "access_rule_open"
	WorkersDisagree        = "workers_disagree"
	HostsFull              = "hosts_full"
	NoLeader               = "no_leader"
	FewVoters              = "few_voters"
	VotersNotSpread        = "voters_not_spread"
	ZoneUndefined          = "zone_undefined"
	ReplicaUnreachable     = "replica_unreachable"
	LinkBroken             = "link_broken"
	Lagging                = "lagging"
	ReplicationStalled     = "replication_stalled"
	StateDiffers           = "state_differs"
	ClockSkew              = "clock_skew"
	DiskFull               = "disk_full"
	DiskSlow               = "disk_slow"
	DiskFails              = "disk_fails"
	ConfigDiffers          = "config_differs"
	TokensDiffer           = "tokens_differ"
	SettingsDiffer         = "settings_differ"
	VersionsDiffer         = "versions_differ"
	CertificateExpires     = "certificate_expires"
	CRLExpires             = "crl_expires"
	TLSFileUnusable        = "tls_file_unusable"
	RestartFailed          = "restart_failed"
	CertificateMissing     = "certificate_missing"
	ArchiveGap             = "archive_gap"
	HistoryDamaged         = "history_damaged"
	OverLimit              = "over_limit"
	WorkerRefused          = "worker_refused"
	WorkerProvisional      = "worker_provisional"
	RequestPanicked        = "request_panicked"
	PoolSaturated          = "pool_saturated"
	Overloaded             = "application_overloaded"
	RootUnusable           = "root_unusable"
	AuthFailing            = "auth_failing"
	ClientsRefused         = "clients_refused"
	DNSFailing             = "dns_failing"
	TraceExportFailing     = "trace_export_failing"
	AllChecksFailing       = "all_health_checks_failing"
	ApplicationFailing     = "application_failing"
	HealthCheckFailing     = "health_check_failing"
	WorkerOutlier          = "worker_outlier"
	RolledBack             = "rollout_rolled_back"
	VersionExposed         = "version_exposed"
	RolloutInDoubt         = "rollout_in_doubt"
	RollInDoubt            = "roll_in_doubt"
	OtherCluster           = "other_cluster"
	Removed                = "removed"
	ChangesUndone          = "changes_undone"
	PutBack                = "put_back"

	TCPWorkersMissing  = "tcp_workers_missing"
	TCPListenerMissing = "tcp_listener_missing"

	FloatingIPUnassigned = "floating_ip_unassigned"
	FloatingIPUnusable   = "floating_ip_unusable"
	FloatingIPConflict   = "floating_ip_conflict"
	FloatingIPWorker     = "floating_ip_worker"

	ACMENoCertificate  = "acme_no_certificate"
	ACMERenewalFailing = "acme_renewal_failing"
	ACMEAccountFailing = "acme_account_failing"
	ACMEDNSMissing     = "acme_dns_missing"
)

// Severity determines how `quorate doctor` reports a problem.
type Severity string

// Only the severity Error makes `quorate doctor` exit with status 3.
const (
	Error   Severity = "error"
	Warning Severity = "warning"
)

// An effect is the set of things that a problem harms. Any effect makes `quorate status` exit with 3.
type effect uint8

const (
	onClients effect = 1 << iota // some clients are not being served
	onReserve                    // an application is served, but by fewer workers than it should have
	onCluster                    // stops a rolling upgrade, so it is not for problems that last until the upgrade is complete
	onHistory                    // a part of the history is lost

	noEffect effect = 0
)

// A Kind describes all problems with one code.
type Kind struct {
	Code     string
	Severity Severity
	effect   effect
	Meaning  string // description, in Markdown
	Do       string // remedy, in Markdown; see Names for the placeholders in its commands
	Change   string // further remedy that requires a leader, in Markdown
	Steps    string // page in docs/ with the detailed procedure, if any
}

// kinds is ordered by decreasing severity.
var kinds = []Kind{
	{NoUsableWorker, Error, onClients,
		"Clients of an application cannot start a session. They receive 503 if its workers are down, unreachable, draining or on hold, have stopped or disabled it, or have been lost. They receive 404 if a rule routes them to a balancer that does not have it.",
		"Run `quorate why URL` to see the cause.", "", "troubleshooting.md#clients-get-503-or-404"},
	{AllChecksFailing, Error, onClients,
		"An application fails its health check on all of its workers. The check is ignored, and the workers keep receiving traffic. TCP connections go only to the workers that passed it last.",
		"Check what the workers have in common, such as a database, and whether `health_check` in `shared.applications` is correct.", "", "health-checks.md#application-health-checks"},
	{ClientsRefused, Error, onClients,
		"A replica is out of connections or file descriptors, and has no idle connection to close. It has turned away ten or more clients, the last one within 30 seconds.",
		"Run `quorate requests --in-flight` to see what holds the connections. If that is normal, raise `traffic.limits.connections`, for TCP `traffic.limits.tcp_connections`, or the limit on open files.", "", "overload.md"},
	{ApplicationFailing, Error, onClients,
		"In the last minute, at least 10 requests to an application and at least 5% of its requests [failed](monitoring.md#outcomes), or its workers have failed the last 10 and none has succeeded. The problem ends when either figure falls below half of its threshold, at most a minute after the last error.",
		"Run `quorate requests --context PATH --outcome failed` to see the failed requests, and read the application's log on the listed workers.", "", "monitoring.md#failing-applications"},
	{NoLeader, Error, onCluster,
		"The cluster has no leader. Traffic continues, but no change is stored.",
		"A leader election takes about two seconds. If the problem persists, start the unreachable replicas and resolve any disk problems. If quorum is permanently lost, run `quorate recover` on a surviving replica.", "", "troubleshooting.md#recovering-from-quorum-loss"},
	{Removed, Error, onCluster,
		"This replica was removed from the cluster. It is not ready and rejects registrations.",
		"Stop the replica. To rejoin, start it with an empty data directory.", "", "cluster.md#replacing-a-host"},
	{OtherCluster, Error, onCluster,
		"Two replicas with the same cluster secret belong to different clusters, usually because they first started without `cluster` settings.",
		"Keep the cluster that has the correct workers. Restart the other replicas with empty data directories so that they join it.", "", "cluster.md#forming-a-cluster"},
	{FloatingIPUnassigned, Error, onClients | onCluster,
		"No reachable replica holds a floating IP address, so clients may be unable to connect to it.",
		"Run `quorate floating-ips` to see why each replica cannot take the address.", "", "floating-ips.md#troubleshooting"},
	{ReplicaUnreachable, Error, onCluster,
		"A replica has not responded for 3 seconds.",
		"Start or restart the replica. If it is running, allow traffic between the replicas (by default TCP 7300, TCP and UDP 7301).",
		"If it is permanently lost, run `quorate replicas remove REPLICA`.", "troubleshooting.md#a-replica-is-unreachable"},
	{LinkBroken, Error, onCluster,
		"Two replicas are running, but for 5 seconds one of them has been unable to reach the other. The failure tolerance takes the broken link into account.",
		"Check the routes and firewalls between the two replicas, in both directions (by default TCP 7300). Do not remove either replica.", "", "cluster.md#broken-links"},
	{StateDiffers, Error, onCluster,
		"Replicas have different states at the same Raft log index. A replica that disagrees with the majority rejects registrations but keeps serving traffic.",
		"Stop the replica that disagrees with the majority. Save its data directory for analysis, and restart it with an empty one.", "", "troubleshooting.md#replica-state-differs"},
	{ChangesUndone, Error, noEffect,
		"Acknowledged changes were lost, usually because a replica was restored from an outdated data directory while another replica was down.",
		"Repeat the lost operator commands, then delete the reported directory. Workers re-register automatically.", "", "troubleshooting.md#acknowledged-changes-were-lost"},
	{DiskFull, Error, onCluster,
		"Less than 4 MiB is free for a replica's data directory. The replica applies workers' messages only locally.",
		"Free disk space. The replica resumes when 24 MiB is free.", "", "troubleshooting.md#disk-full-slow-or-failing"},
	{DiskFails, Error, onCluster,
		"A replica cannot write to its data directory. It serves traffic from its last known state and applies workers' messages only locally.",
		"Check the system log for disk errors (`dmesg` on Linux, the System event log on Windows). If the file system is read-only, stop the replica, repair the file system and make it writable, then start the replica.", "", "troubleshooting.md#disk-full-slow-or-failing"},
	{DiskSlow, Error, onCluster,
		"Three of a replica's last five Raft log writes, within the last minute, took a second or more, or one has been blocked for 5 seconds. The replica keeps serving traffic, but changes can time out.",
		"Check the disk and other processes that write to it.", "", "troubleshooting.md#disk-full-slow-or-failing"},
	{ClockSkew, Error, onCluster,
		"A replica's clock differs by a second or more from another replica's clock or from the Raft log's time.",
		"Synchronize the clocks of all replicas with NTP.", "", ""},
	{FewWorkers, Warning, onReserve,
		"An application has fewer available workers than its `min_workers` in `shared.applications`.",
		"Run `quorate contexts` to see which workers are unavailable, and start or add workers.",
		"Or lower `min_workers` with `quorate config apply`.", "applications.md#minimum-number-of-workers"},
	{FewVoters, Warning, onCluster,
		"The cluster has fewer voters than `shared.voters`, which reduces its failure tolerance.",
		"Start another replica. It becomes a voter automatically.",
		"Or lower `shared.voters` with `quorate config apply`.", "troubleshooting.md#too-few-voters"},
	{VotersNotSpread, Warning, noEffect,
		"The replicas would allow a more even spread of the voters over the zones, so the quorum depends on one zone more than necessary.",
		"The leader spreads the voters within seconds once all of them work and no link is broken. With `cluster.permanent_replicas`, run the permanent replicas in different zones.",
		"If `shared.voters` is 1, raise it with `quorate config apply`.", "cluster.md#zones"},
	{ZoneUndefined, Warning, noEffect,
		"A replica's `replica.zone` is not in `shared.zones`. The setting is ignored, and the replica's advertised address determines its zone.",
		"Correct `replica.zone` and restart the replica.",
		"Or add the zone to `shared.zones` with `quorate config apply`.", "cluster.md#zones"},
	{ReplicationStalled, Warning, onCluster,
		"A replica is behind the Raft log and has applied nothing for 30 seconds, although it is reachable and the cluster has a leader.",
		"Check the replica's disk, and the bandwidth, packet loss and MTU between the leader and the replica.",
		"On a slow link, raise `cluster.raft_multiplier` on every replica to give each transfer more time.", "troubleshooting.md#disk-full-slow-or-failing"},
	{Lagging, Warning, onCluster,
		"A replica has been behind the Raft log for 5 seconds and routes with outdated state. It is not ready while a ready replica has newer state. This code has nothing to do with lagging workers.",
		"Wait if the replica has just started. Otherwise check its free disk space, disk latency, CPU and network.", "", "troubleshooting.md#disk-full-slow-or-failing"},
	{ConfigDiffers, Warning, onCluster,
		"A shared setting in a replica's configuration file differs from the cluster's value and is ignored.",
		"Correct the configuration file.",
		"Or apply its values to the cluster with `quorate config apply FILE`.", "operations.md#shared-settings"},
	{CertificateExpires, Error, noEffect,
		"A certificate, or another one in its chain, has expired or expires within two weeks. A short-lived certificate is reported only in the last quarter of its lifetime.",
		"Renew the certificate, and replace the whole chain. The replica reloads the file within two seconds.", "", "tls.md#certificate-renewal"},
	{ACMENoCertificate, Error, noEffect,
		"A host in `shared.acme.hosts` has no valid certificate, or a replica cannot serve it. Clients get a TLS error, unless a certificate from a file covers the host.",
		"Correct the reported cause. The leader retries automatically.",
		"To retry now, run `quorate certificates renew HOST`.", "acme.md#troubleshooting"},
	{CRLExpires, Error, noEffect,
		"A certificate revocation list (CRL) has expired or is about to. By default, all client certificates of its CA are rejected once it has expired.",
		"Replace the file with the CA's current CRL. The replica reloads it within two seconds.",
		"To keep using the expired list, set `client_crl_allow_expired: true` and reload.", "tls.md#revocation"},
	{OverLimit, Error, noEffect,
		"A worker exceeds a limit on applications or aliases. The listed ones receive no requests.",
		"If a setting is listed, raise it with `quorate config apply`. The worker registers the rest within two STATUS intervals.", "", ""},
	{WorkerRefused, Error, noEffect,
		"A worker's message was rejected in the last 10 minutes, and the worker has not registered since. The worker or one of its applications receives no requests.",
		"Correct the worker's configuration, or the setting that the message names. After a SYNTAX error, restart the worker, because it does not retry.", "", "troubleshooting.md#a-worker-does-not-register-or-is-unreachable"},
	{WorkerProvisional, Warning, noEffect,
		"This replica routes to a worker whose registration the cluster has not stored. The worker registered without a quorum, or expired during a partition.",
		"Restore the quorum if it is lost. The worker then registers automatically within two status intervals.", "", "cluster.md#provisional-workers"},
	{RequestPanicked, Error, noEffect,
		"In the last hour, a request or MCMP message failed because of a bug in quorate. The replica keeps serving other requests.",
		"Search that replica's process log for `panicked`, and report the bug with the logged stack trace. No restart is needed.", "", ""},
	{ACMERenewalFailing, Warning, noEffect,
		"The last attempt to renew an ACME certificate failed. The replicas keep serving the current certificate.",
		"Correct the reported cause before the certificate expires. The leader retries automatically.",
		"To retry now, run `quorate certificates renew HOST`.", "acme.md#troubleshooting"},
	{AliasUnserved, Warning, noEffect,
		"An application is served, but not under an alias that belongs to one unavailable worker, such as the name of its machine. Requests for that host name receive 503.",
		"Restart the worker if clients use that name.",
		"If the worker is permanently gone, run `quorate contexts forget PATH`.", "applications.md#availability"},
	{HostUnregistered, Warning, noEffect,
		"No worker registers a remembered host name. Its requests are refused. This is reported for a day after the application with that name has left, and while clients ask this replica for it.",
		"Start a worker with that alias. If the site is retired, add a `reject` or `redirect` rule for the host.",
		"To let the workers that list no name serve it, run `quorate hosts forget HOST`.", "aliases.md#sites-by-alias"},
	{TCPWorkersMissing, Warning, noEffect,
		"A TCP listener names a balancer that has no TCP worker. Its connections are reset.",
		"Check `balancer` of the listener, or start a worker with `quorate agent --scheme tcp` and that balancer.",
		"For a static worker, run `quorate workers add` with a `tcp://` address and that balancer.", "tcp.md"},
	{TCPListenerMissing, Warning, noEffect,
		"A balancer has TCP workers, but no replica has a listener for it. They receive no connections.",
		"Check the balancer of the workers, or add a listener with that `balancer` to `traffic.listeners` of each replica, and run `quorate restart`.", "", "tcp.md"},
	{RequestsWaiting, Warning, onClients,
		"Requests wait for an application that has left its last worker, or whose workers have not shown who they are since the replica's downtime. They fail when `wait_worker` has passed.",
		"This ends when a worker is back, or else after `wait_worker`. If one should be back, read its log. To avoid the wait in a restart, run a second worker.", "", "routing.md#waiting-for-a-worker"},
	{ApplicationUnpublished, Warning, onClients,
		"Clients keep asking for an application under a name that its workers do not serve, or at a path that no rule sends to its balancer, and receive 404. The application has had no other users since the replicas started, or since the rules last changed.",
		"Run `quorate why URL` to see the cause. If the workers lack the name, add it to their aliases.",
		"Or declare the site or extend the rule, with `quorate config apply`. A cluster with one application and no declared site can set `shared.use_alias: false`. If the 404 is intended, add a `reject` rule.", "aliases.md#finding-an-unpublished-application"},
	{WorkerWithoutSite, Warning, noEffect,
		"Sites are declared, and a worker has neither a site nor an alias, so it gets no requests. It has probably started without its `balancer` setting.",
		"Restart the worker with the balancer of its site, or give it an alias.",
		"Or declare a site for its balancer, with `quorate config apply`. To let such workers serve the undeclared host names, set `shared.serve_without_site: true`.", "sites.md#workers-without-a-site"},
	{AliasesDiffer, Warning, noEffect,
		"Going by the workers' aliases, the requests for a declared site reach another application: the workers of another site in the same balancer, or the default virtual host of a worker that has several.",
		"This is normal while a worker registers its virtual hosts. Otherwise, add every host of the site as an alias on a worker with several virtual hosts. If the workers of two sites share a balancer, give each site one of its own.",
		"Or add a rule that redirects the host or sets its `Host` header, with `quorate config apply`.", "sites.md#changes-that-are-refused"},
	{AccessRuleOpen, Warning, noEffect,
		"An access rule does not protect its application. An earlier rule always takes precedence, or clients can avoid the rule with another host name or path.",
		"Run `quorate why URL` to see which rules apply.",
		"Correct the rule with `quorate config apply`. If the other URL is meant to be open, add a rule that says so.", "rules.md#access-rules-that-do-not-protect"},
	{WorkersDisagree, Warning, noEffect,
		"Workers have registered other session or retry settings than their balancer uses. This is normal during a rolling restart that changes a setting.",
		"Restart the workers with equal settings, or with a balancer of their own.",
		"To override the workers, set `shared.affinity`, `shared.max_attempts`, `shared.wait_worker` or the application's `failover` with `quorate config apply`.", "sessions.md#balancer-settings"},
	{HostsFull, Warning, noEffect,
		"The cluster cannot remember more host names. The names that it has stay protected, but the requests for a new name can reach another site while no worker has that name.",
		"List the names with `quorate hosts`, and delete obsolete ones with `quorate hosts forget HOST`.", "", "aliases.md#remembered-host-names"},
	{ACMEDNSMissing, Warning, noEffect,
		"`shared.acme` has a wildcard or the challenge `dns-01`, but a replica cannot publish TXT records. Those certificates are not renewed while it is the leader.",
		"Add the section `acme.dns` to that replica's configuration, and reload it.", "", "acme.md#dns-01"},
	{ACMEAccountFailing, Warning, noEffect,
		"The contact address or the key of the ACME account could not be changed. Certificates are still ordered and renewed.",
		"Correct the reported cause, such as `shared.acme.email`. The leader retries automatically.", "", "acme.md#the-account"},
	{HealthCheckFailing, Warning, noEffect,
		"An application fails its health check on a worker. If other workers pass the check, they receive its new sessions, and after a grace period also the existing ones.",
		"Read the application's log on that worker. The worker returns automatically when the check passes.", "", "health-checks.md#application-health-checks"},
	{WorkerOutlier, Warning, noEffect,
		"An application's error rate on one worker is much higher than on its other workers.",
		"Read the application's log on that worker.",
		"An ejected worker returns automatically. Ejection requires `outlier_detection` in `shared.applications` and affects only new sessions. To move existing sessions too, run `quorate hold WORKER --context PATH`.", "health-checks.md#outlier-detection"},
	{RolledBack, Warning, noEffect,
		"quorate has rolled back a rollout, because the new version harmed its users, lost its workers or missed its deadline. New sessions go to the old version.",
		"Run `quorate rollout status` for the figures and the command that overrules the rollback, and read the application's log on the new version's workers.",
		"Then start another rollout with a corrected version, or run `quorate rollout finish PATH`.", "rollouts.md#roll-back"},
	{VersionExposed, Warning, noEffect,
		"New visitors can reach a version that a rollout has withheld, rolled back or replaced. Another application, usually `/`, has only workers with that version, and its session cookie selects the worker for both.",
		"Start or release the other application on a worker with the right version, or give one of the applications another cookie name.", "", "rollouts.md#workers-with-several-applications"},
	{RolloutInDoubt, Warning, noEffect,
		"The new version of a rollout has been in doubt for a minute. It keeps its share of new sessions, and the rollout does not advance.",
		"Run `quorate rollout status` for the figures.",
		"To continue, run `quorate rollout resume PATH --skip-judgement`. To go back, run `quorate rollout rollback PATH`.", "deploying.md#how-a-version-is-judged"},
	{RollInDoubt, Warning, noEffect,
		"The new version of a rolling deployment has been in doubt for a minute. The updated workers keep serving, and no further one is updated.",
		"Run `quorate requests --context PATH` to see what its users get.",
		"To continue, interrupt the roll, and repeat its command with `--resume --skip-judgement`. To go back, repeat it with `--start-over` and the previous version.", "deploying.md#when-a-roll-stops"},
	{FloatingIPConflict, Error, noEffect,
		"A host other than the holder uses a floating IP address. Replicas do not take an address that is in use.",
		"Remove the address from the other host, and stop any keepalived that manages it.",
		"Or choose an unused address in `shared.floating_ips`.", "floating-ips.md#troubleshooting"},
	{FloatingIPWorker, Error, noEffect,
		"A worker is registered with a floating IP address, so its requests go to whichever host holds that address.",
		"Bind the worker's connector to the host's own address, or set `externalConnectorAddress`, and restart the worker.", "", "floating-ips.md#workers"},
	{FloatingIPUnusable, Warning, noEffect,
		"A replica cannot hold a floating IP address, so it cannot take over from a failed holder.",
		"Correct the reported cause on that host. The replica retries automatically, but new capabilities and settings require a restart.", "", "floating-ips.md#troubleshooting"},
	{PoolSaturated, Warning, noEffect,
		"A worker's connection pool was full in the last 10 seconds. New sessions prefer other workers. Other requests queue for up to `upstream.pool.queue_timeout`, then receive 503.",
		"Find out why the worker responds slowly, add workers, or raise `upstream.pool.max_connections`.", "", ""},
	{Overloaded, Warning, noEffect,
		"An application is at its concurrency limit. In the last 10 seconds, a request was rejected with 503 or waited for a second or more.",
		"If the message names workers with long requests or unreachable replicas, repair or remove them. Otherwise find out why the application responds slowly, add workers, or raise its `concurrency` limits.", "", "overload.md"},
	{RootUnusable, Warning, noEffect,
		"The `root` of a rule is missing, unreadable or not allowed on a replica, so that replica serves no static files from it.",
		"Deploy the files on that replica, or add the directory to its `traffic.allowed_directories` and reload.", "", "static-files.md#allowed-directories"},
	{AuthFailing, Warning, noEffect,
		"A replica cannot use the password file, CA file or header file of a rule, or the rule's authentication service failed in the last minute, so clients get 503. If only some lines of a password file are invalid, only those users cannot log in.",
		"Correct the file on that replica and check its `traffic.allowed_directories`, or restore the service. A changed file needs no reload, but a change of that setting does.", "", "authentication.md"},
	{DNSFailing, Warning, noEffect,
		"A replica cannot resolve the host name of a worker, a replica or a service. It keeps using the last addresses, but would not notice a new one. Those of a name that no longer exists expire.",
		"Check the name servers of that host, and the records of the names. Do not restart the replica meanwhile, because it would forget the addresses.", "", "health-checks.md#host-names"},
	{HistoryDamaged, Warning, onHistory,
		"Files of a replica's history are damaged or unreadable, so its events and reports have gaps. Traffic and the cluster's state are not affected.",
		"Check the disk, move the files out of the data directory, and restart the replica. In a cluster, it then fetches what the others have. `quorate replay verify` and `quorate replay info` list all such files.", "", "replay.md#verifying-the-archive"},
	{TraceExportFailing, Warning, noEffect,
		"A replica has not been able to send its spans to `tracing.endpoint` for ten seconds or more. Spans are dropped; requests are not affected.",
		"Check the collector, and run `quorate doctor` on that replica to test the endpoint and its credentials.", "", "tracing.md"},
	{TLSFileUnusable, Warning, noEffect,
		"A certificate, key, CA or CRL file of a listener, `cluster.tls` or `upstream.tls` has changed and cannot be loaded, or its certificate has expired or is not valid yet. The replica keeps using the previous contents, but loses them if it restarts, and usually cannot start with these files.",
		"Correct the file or its permissions. The replica reloads it within two seconds, or as soon as its certificate is valid.", "", "tls.md#certificate-renewal"},
	{CertificateMissing, Warning, noEffect,
		"A renewal has dropped a host from a certificate file, the files cover only some hosts of a declared site, or a certificate in use is not valid yet. A dropped host gets the previous certificate until that expires or the replica restarts.",
		"Replace the file with a valid certificate that has the host, or add the host to `shared.acme.hosts`. If it needs no HTTPS, give it a site of its own.", "", "tls.md#certificate-renewal"},
	{RestartFailed, Warning, noEffect,
		"In the last hour, a replica's restart in place has failed. It still runs its previous program and configuration, but would probably not start again after a stop.",
		"Correct the cause, and restart that replica again.", "", "operations.md#restarting-a-replica"},
	{PutBack, Warning, noEffect,
		"In the last hour, a replica restarted from an outdated data directory and had to catch up.",
		"Never restore a data directory: acknowledged changes can be lost if another replica is down. Use an empty directory instead.", "", "cluster.md#replacing-a-host"},
	{TokensDiffer, Warning, noEffect,
		"Replicas use different API tokens, worker tokens or AJP secrets, so a revoked token can still work on some of them. Replicas in one pair of brackets agree.",
		"Copy the correct file to every replica, and run `quorate reload` on each.", "", "security.md"},
	{SettingsDiffer, Warning, noEffect,
		"A local setting that affects how requests are handled differs between replicas. Replicas in one pair of brackets agree.",
		"Compare `quorate config print --effective --config FILE` on the replicas. Correct the files, then reload or restart.", "", "operations.md#local-settings"},
	{VersionsDiffer, Warning, noEffect,
		"Replicas run different versions of quorate.",
		"Complete the rolling upgrade on the remaining replicas.", "", "upgrades.md"},
	{ArchiveGap, Warning, noEffect,
		"A replica's archive is missing entries, so `quorate replay` cannot show them. The replica requests them from other replicas for an hour.",
		"Most gaps are filled within seconds. Otherwise check whether the disk was full or slow.", "", ""},
}

// All returns every kind, the most severe first.
func All() []Kind { return append([]Kind(nil), kinds...) }

// Hinders reports whether a problem makes the cluster unsound, so that it must be resolved before the next replica
// is upgraded. Problems that concern only clients are exempt, because an application can be out of service for days.
func Hinders(code string) bool { return Of(code).effect&onCluster != 0 }

// Degrades reports whether the problem makes `quorate status` exit with 3.
func (k Kind) Degrades() bool { return k.effect != noEffect }

// FailsClients reports whether the problem means that some clients are not being served.
func (k Kind) FailsClients() bool { return k.effect&onClients != 0 }

// Of returns the Kind for code. An unknown code, which a newer replica may report, is treated as an
// error without advice.
func Of(code string) Kind {
	for _, k := range kinds {
		if k.Code == code {
			return k
		}
	}
	return Kind{Code: code, Severity: Error, effect: onCluster}
}

// Advice returns the remedy as plain text. The argument specifies whether the cluster has a leader;
// without one, steps that require a leader are omitted.
func (k Kind) Advice(led bool) string { return strings.ReplaceAll(k.Markdown(led), "`", "") }

// Markdown is like Advice, but keeps the backticks around commands.
func (k Kind) Markdown(led bool) string {
	if led {
		return k.fullAdvice()
	}
	return k.Do
}

func (k Kind) fullAdvice() string { return strings.TrimSpace(k.Do + " " + k.Change) }
