// Package problem lists everything that a replica reports as a problem: its code, how bad
// it is, what it means and what to do about it. `quorate status`, `quorate doctor`, the
// admin API and docs/api.md all take it from here.
package problem

import (
	"fmt"
	"strings"
)

// The codes, as `GET /api/v1/status` shows them. Programs rely on them: they never change.
const (
	NoUsableWorker     = "no_usable_worker"
	NoLeader           = "no_leader"
	FewVoters          = "few_voters"
	ReplicaUnreachable = "replica_unreachable"
	Lagging            = "lagging"
	StateDiffers       = "state_differs"
	ClockSkew          = "clock_skew"
	DiskFull           = "disk_full"
	DiskSlow           = "disk_slow"
	DiskFails          = "disk_fails"
	ConfigDiffers      = "config_differs"
	VersionsDiffer     = "versions_differ"
	CertificateExpires = "certificate_expires"
	ArchiveGap         = "archive_gap"
	OverLimit          = "over_limit"
	WorkerRefused      = "worker_refused"
	PoolSaturated      = "pool_saturated"
	OtherCluster       = "other_cluster"
	Removed            = "removed"
	ChangesUndone      = "changes_undone"
	PutBack            = "put_back"
)

// Severity says how `quorate doctor` reports a problem.
type Severity string

// Only an error makes `quorate doctor` exit with 3.
const (
	Error   Severity = "error"
	Warning Severity = "warning"
)

// Kind is what is known of all problems with one code.
type Kind struct {
	Code     string
	Severity Severity
	// Degrades says that a cluster with this problem is not healthy. `quorate status --wait`
	// is the step between two replicas of an update, so it must not wait for what lasts until
	// the update ends, or for what can wait for days.
	Degrades bool
	Meaning  string // Markdown
	Do       string // Markdown
	Change   string // Markdown: what else to do, by a command that is refused while no replica leads
	Steps    string // heading of docs/operations.md that has more, if any
}

// kinds has the worst ones first.
var kinds = []Kind{
	{NoUsableWorker, Error, true,
		"Workers offer an application, and none of them takes new users: all are down, unreachable, drained or held. Users get 503.",
		"Run `quorate workers`: it says what is wrong with each worker. Start one again.",
		"Or end a drain or hold with `quorate release NAME`. If a worker is gone for good, run `quorate workers remove NAME`.", ""},
	{NoLeader, Error, true,
		"No replica leads the cluster. Users are served as before. New registrations are refused.",
		"An election takes about a second. If it lasts longer, start the replicas that do not answer. If most voters are lost for good, run `quorate recover` on one that is left.", "", "a-majority-is-lost"},
	{Removed, Error, true,
		"This replica was removed from the cluster. It is not ready, and takes no registrations.",
		"Stop it. To bring it back, start it with an empty data directory.", "", "replace-a-machine"},
	{OtherCluster, Error, true,
		"Two replicas with the same secret belong to different clusters. They share nothing. Mostly they were started before they had the `cluster` keys.",
		"Keep the cluster that has the right workers. Start the other replicas with empty data directories: they join it.", "", "forming-joining"},
	{ReplicaUnreachable, Error, true,
		"A replica of the cluster has not answered the reporting one for 3 s.",
		"Start it, or restart it if it hangs. If it runs, let the replicas reach each other: TCP 7300, TCP and UDP 7301 by default.",
		"If it is gone for good, run `quorate replicas remove NAME`.", "replace-a-machine"},
	{StateDiffers, Error, true,
		"A replica's state is not the one that the others have at the same index of the log. If it is not the majority's, the replica takes no more registrations. It still serves users.",
		"Stop the replica whose state is not the majority's. Keep its data directory to find the cause, and start it with an empty one.", "", "a-state-differs"},
	{ChangesUndone, Error, false,
		"What the cluster had acknowledged is undone: it has elected a leader that did not know of it. Mostly a machine was put back to an older copy of its data directory while another one was down.",
		"Repeat what operators had decided. Workers register again by themselves. Then delete the folder that is named.", "", "changes-are-undone"},
	{DiskFull, Error, true,
		"The disk below a replica's data directory has less than 4 MiB left. The replica refuses registrations until there is room.",
		"Make room: 24 MiB are enough for it to go on.", "", "a-disk-is-full-or-slow"},
	{DiskFails, Error, true,
		"A replica's data directory cannot be written: the file system is read-only, or the disk returns errors. The replica serves users by what it knows, and refuses registrations.",
		"Look at the disk: `dmesg` may say why. If the file system is read-only, stop the replica, check and mount it, and start the replica again.", "", "a-disk-is-full-or-slow"},
	{DiskSlow, Error, true,
		"A write to a replica's data directory has taken more than 5 s. The others do without it. After 30 s the replica ends.",
		"Look at the disk and at what else writes to it.", "", "a-disk-is-full-or-slow"},
	{ClockSkew, Error, true,
		"The clocks of two replicas, or a clock and the time in the log, are a second or more apart. The log dates what happens by a time of its own, which follows most of the clocks.",
		"Set the clocks by NTP on all replicas.", "", ""},
	{FewVoters, Warning, true,
		"The cluster has fewer voters than `shared.voters`, so it survives fewer failures.",
		"Start another replica: it becomes a voter by itself.",
		"Or lower `shared.voters` with `quorate config apply`.", "too-few-voters"},
	{Lagging, Warning, true,
		"For 5 s a replica has not applied what the others have. It routes by an older state. If another one that is ready has a newer state, it is not ready.",
		"Wait if it has just started. Otherwise make room on its disk if that is full, or look at its processor, its disk and its network.", "", "a-disk-is-full-or-slow"},
	{ConfigDiffers, Warning, true,
		"A replica's file gives a `shared` key another value than the cluster uses. The file's value has no effect.",
		"Correct the file.",
		"Or make its value the cluster's: `quorate config apply FILE`.", "shared-keys"},
	{CertificateExpires, Error, false,
		"A certificate ends within two weeks, or has ended.",
		"Renew its file. The replica takes the new one within two seconds.", "", ""},
	{OverLimit, Error, false,
		"A worker has more applications or host names than a limit allows. Those that are named get no requests.",
		"If a key is named, raise it with `quorate config apply`. Within two periods of the worker all is there.", "", ""},
	{WorkerRefused, Error, false,
		"In the last 10 minutes a message of a worker was refused, and the worker has not registered since. It or one of its applications gets no requests.",
		"Correct what is wrong in the worker's configuration, and restart the worker. After an error of type SYNTAX it does not try again by itself.", "", ""},
	{PoolSaturated, Warning, false,
		"In the last 10 seconds a replica had `upstream.pool.max_connections` requests in flight to one worker. New sessions go to other workers if possible. Other requests queue for up to `upstream.connect_timeout` and then get 503.",
		"Find out why the worker responds slowly, add workers, or raise `upstream.pool.max_connections`.", "", ""},
	{PutBack, Warning, false,
		"In the last hour a replica came back with an older copy of its data directory. The others have given it what it lacked.",
		"Never restore a data directory: if another replica is down, what was acknowledged can be undone. Start the replica with an empty directory.", "", "replace-a-machine"},
	{VersionsDiffer, Warning, false,
		"Two replicas run different versions of quorate, as during an update.",
		"Update the others, too.", "", ""},
	{ArchiveGap, Warning, false,
		"A replica's archive lacks entries of the log. `quorate replay` cannot show them. For an hour the replica asks the others for them.",
		"Wait: most gaps are filled within seconds. If it lasts, look at the disk: it was full or too slow.", "", ""},
}

// All returns every kind, the worst ones first.
func All() []Kind { return append([]Kind(nil), kinds...) }

// Hinders says whether a problem must be over before the next replica may be updated. An application without workers
// can be out of service for days.
func Hinders(code string) bool { return code != NoUsableWorker && Of(code).Degrades }

// Of returns what is known of a code. A replica with a newer version may report a code that
// is not known here: it counts as bad, and has no advice.
func Of(code string) Kind {
	for _, k := range kinds {
		if k.Code == code {
			return k
		}
	}
	return Kind{Code: code, Severity: Error, Degrades: true}
}

// Advice is what to do, as plain text. led says whether a replica leads the cluster.
func (k Kind) Advice(led bool) string { return strings.ReplaceAll(k.Markdown(led), "`", "") }

// Markdown is Advice with the commands between backticks.
func (k Kind) Markdown(led bool) string {
	if led {
		return k.all()
	}
	return k.Do
}

func (k Kind) all() string { return strings.TrimSpace(k.Do + " " + k.Change) }

// Markdown is the table of all problems for docs/api.md.
func Markdown() string {
	var b strings.Builder
	b.WriteString("An error makes `quorate doctor` exit with 3, a warning does not. " +
		"While a problem with \"no\" below *healthy* lasts, the cluster is not healthy, and `quorate status` exits with 3.\n\n")
	b.WriteString("| code | severity | healthy | what it means | what to do |\n|---|---|---|---|---|\n")
	for _, k := range kinds {
		healthy := "yes"
		if k.Degrades {
			healthy = "no"
		}
		steps := ""
		if k.Steps != "" {
			steps = " [Steps](operations.md#" + k.Steps + ")"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s%s |\n", k.Code, k.Severity, healthy, k.Meaning, k.all(), steps)
	}
	return b.String()
}
