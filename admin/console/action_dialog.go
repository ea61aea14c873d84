package console

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// actionDialog is the data for the confirmation dialog of an action: its effect, the affected
// applications and the equivalent command. The script submits the form to the API, and the dialog
// then shows the progress.
type actionDialog struct {
	Do     string // a key of the actions map
	Title  string
	Role   string // role that the action requires
	Stage  string // "ask" (confirm), "running", "done", or "nobody" (the target does not exist)
	Done   bool   // the page's JavaScript has just performed the action
	Send   string // API request, such as "POST /api/v1/workers/app-1/drain"
	Fields url.Values

	Worker, Context, Alias string
	Known                  *api.Worker // the target worker; nil if it is not registered
	Now                    api.Drain   // the target's remaining traffic and its current drain or hold
	Without                []string    // applications that no other worker serves
	Also                   []string    // the worker's applications that have their own drain or hold
	Leaderless             bool        // the cluster has no leader and would reject the change

	Replica string
	Member  replicaTarget
	Address string // the floating IP address to move to Replica

	Rollout     *api.Rollout // nil if the application has none
	IsAmbiguous bool         // several rollouts match
}

// actions describes each valid value of the "do" parameter.
var actions = map[string]struct {
	title, command string
	endpoint       endpoint.Description
}{
	"drain":          {"Drain", "drain", api.DrainWorker.Describe()},
	"hold":           {"Hold", "hold", api.HoldWorker.Describe()},
	"release":        {"Release", "release", api.ReleaseWorker.Describe()},
	"weight":         {"Set weight of", "workers weight", api.SetWorkerWeight.Describe()},
	"forget":         {"Forget", "contexts forget", api.ForgetOutage.Describe()},
	"add":            {"Add static worker", "workers add", api.AddWorker.Describe()},
	"remove":         {"Remove", "workers remove", api.RemoveWorker.Describe()},
	"lead":           {"Transfer leadership to", "replicas transfer", api.TransferLeadership.Describe()},
	"move":           {"Move the floating IP to", "floating-ips move", api.MoveFloatingIP.Describe()},
	"remove-replica": {"Remove replica", "replicas remove", api.RemoveReplica.Describe()},
	"purge":          {"Purge the cache", "cache purge", api.PurgeCache.Describe()},

	"rollout-start":    {"Start a rollout", "rollout start", api.StartRollout.Describe()},
	"rollout-pause":    {"Pause the rollout", "rollout pause", api.PauseRollout.Describe()},
	"rollout-resume":   {"Resume the rollout", "rollout resume", api.ResumeRollout.Describe()},
	"rollout-overrule": {"Overrule the judgement", "rollout resume --skip-judgement", api.ResumeRollout.Describe()},
	"rollout-promote":  {"Promote the rollout", "rollout promote", api.PromoteRollout.Describe()},
	"rollout-rollback": {"Roll back the rollout", "rollout rollback", api.RollBackRollout.Describe()},
	"rollout-finish":   {"Finish the rollout", "rollout finish", api.FinishRollout.Describe()},
}

// applicationEndpoints replaces the endpoints of the actions if the target is an application on all workers.
var applicationEndpoints = map[string]endpoint.Description{
	"drain":   api.DrainApplication.Describe(),
	"hold":    api.HoldApplication.Describe(),
	"release": api.ReleaseApplication.Describe(),
}

func (c *Console) loadActionDialog(q *request) (any, error) {
	v := q.URL.Query()
	a := &actionDialog{Do: v.Get("do"), Done: v.Has("done"), Fields: v, Worker: v.Get("worker"), Context: v.Get("context"), Alias: v.Get("alias"), Replica: v.Get("replica"), Address: v.Get("address")}
	kind, known := actions[a.Do]
	if !known {
		return nil, api.InvalidRequestError{Field: "do", Err: errors.New("do: must be one of " + strings.Join(slices.Sorted(maps.Keys(actions)), ", "))}
	}
	a.Title = kind.title
	a.Role = kind.endpoint.Role
	a.Send = a.apiRequest()
	needsWorker := a.Context == "" || a.Do == "remove" || a.Do == "weight"
	switch {
	case a.Do == "lead", a.Do == "remove-replica" && a.Replica != "":
		s := c.Status()
		a.setReplicaStage(&s)
		return a, nil
	case a.Do == "move" && a.Replica != "":
		a.setMoveStage(c.Status())
		return a, nil
	case a.RolloutAction() != "":
		a.setRolloutStage(c.Status())
		return a, nil
	case a.Do == "purge": // purge_dialog.js shows the result
		a.Stage = "ask"
		a.Done = false
		a.Leaderless = c.Status().Cluster.Leader == ""
		return a, nil
	case a.Do == "add":
		a.Worker = v.Get("name") // the new worker's name; present once the form has been submitted
	case a.Worker == "" && needsWorker:
		return nil, api.InvalidRequestError{Field: "worker", Err: errors.New("the URL does not specify a worker, application or replica for this action")}
	}
	a.Leaderless = c.Status().Cluster.Leader == ""
	list := c.Workers()
	if i := slices.IndexFunc(list.Workers, func(w api.Worker) bool { return w.Route == a.Worker }); i >= 0 {
		a.Known = &list.Workers[i]
	}
	if a.Do == "forget" {
		a.setForgetStage(list.Outages)
		return a, nil
	}
	id := appid.ID{Host: fsm.Lower(a.Alias), Path: fsm.Path(a.Context)}
	if a.Do != "add" {
		a.Now = c.Drained(q.Context(), fsm.JVMRoute(a.Worker), id)
	}
	if !q.May("drain") {
		a.Now.Clients = nil
	}
	a.setWorkerStage()
	if a.Known != nil && a.Stage == "ask" && slices.Contains([]string{"drain", "hold", "remove"}, a.Do) {
		a.Without = nameApplications(a.Known, c.UnservedWithout(a.Worker, a.Context, a.Alias), a.Alias)
	}
	return a, nil
}

// nameApplications replaces the paths of a worker's applications with their identities. A path stays if
// several virtual hosts of the worker have it, unless the alias selects one.
func nameApplications(w *api.Worker, paths []string, alias string) (names []string) {
	hosts := map[string][]string{}
	for _, c := range w.Contexts {
		hosts[c.Path] = append(hosts[c.Path], c.Host)
	}
	for _, path := range paths {
		host := alias
		if len(hosts[path]) == 1 {
			host = hosts[path][0]
		}
		names = append(names, host+path)
	}
	return names
}

// setForgetStage determines the stage of the action that ends an application's outage.
func (a *actionDialog) setForgetStage(outages []api.Outage) {
	a.Stage = "done"
	if !a.Done && slices.ContainsFunc(outages, func(o api.Outage) bool { return o.Context == a.Context }) {
		a.Stage = "ask"
	}
}

// setWorkerStage determines the stage of an action on a worker or application.
func (a *actionDialog) setWorkerStage() {
	if a.Known != nil && a.Context == "" {
		for _, c := range a.Known.Contexts {
			if c.Hold != nil && !c.Hold.AllWorkers {
				a.Also = append(a.Also, c.Path)
			}
		}
	}
	hold := a.Now.Hold
	a.Stage = "ask"
	changesDefinition := a.Do == "add" || a.Do == "remove" || a.Do == "weight"
	switch {
	case a.Done && (changesDefinition || (a.Do == "release" && hold == nil)):
		a.Stage = "done"
	case (a.Do == "remove" || a.Do == "weight") && a.Known == nil:
		a.Stage = "nobody"
	case a.Do == "add", a.Do == "remove": // these actions keep the confirmation stage, "ask"
	case a.Worker != "" && a.Known == nil && hold == nil:
		a.Stage = "nobody"
	case a.Do == "release" && hold == nil && a.Also == nil:
		a.Stage = "done"
	case hold != nil && hold.Mode == a.Do:
		a.Stage = "running"
	}
}

// Seen identifies the part of the state that the action would replace or build on. The script does
// not submit a form if that part has changed; see dialog_conflicts.js.
func (a *actionDialog) Seen() string {
	switch {
	case a.Rollout != nil && (a.Do == "rollout-pause" || a.Do == "rollout-rollback"):
		return fmt.Sprint(a.Rollout.ID) // a further step must not delay these
	case a.Rollout != nil:
		return fmt.Sprint(a.Rollout.ID, " ", a.Rollout.Progress())
	case a.Do == "weight" && a.Known != nil && a.Known.Weight != nil:
		return fmt.Sprint(a.Known.Weight.Percent)
	case a.Do == "weight":
		return ""
	case a.Now.Hold != nil:
		return fmt.Sprint(a.Now.Hold.Mode, " ", a.Now.Hold.Since.UnixMilli(), a.Also)
	}
	return strings.Join(a.Also, " ")
}

// apiRequest returns the method and URL that the script sends to the API. The script adds the body.
func (a *actionDialog) apiRequest() string {
	switch a.Do {
	case "lead":
		return api.TransferLeadership.Request(api.TransferRequest{To: a.Replica}).String()
	case "remove-replica":
		return api.RemoveReplica.Request(api.RemoveReplicaRequest{Replica: a.Replica}).String()
	case "move":
		return api.MoveFloatingIP.Request(api.MoveRequest{Address: a.Address, To: a.Replica}).String()
	}
	if e, ok := applicationEndpoints[a.Do]; ok && a.Worker == "" {
		return e.Pattern()
	}
	e := actions[a.Do].endpoint
	return e.Method + " " + endpoint.URL(e.Path, a.Worker, nil)
}

// Command returns the equivalent command line in three parts: the text before the flags, the flags,
// and the text after them. The page's JavaScript updates the flags as the user types.
func (a *actionDialog) Command() [3]string {
	operand, context := cmp.Or(a.Worker, a.Replica), a.Context
	if a.Do == "forget" || a.RolloutAction() != "" {
		operand, context = context, ""
	}
	to := ""
	if a.Do == "move" {
		operand, to = a.Address, a.Replica
	}
	c := textfmt.Command(strings.Fields("quorate "+actions[a.Do].command)...).Operands(textfmt.NonEmpty(operand)...).
		Flag("--to", to).Flag("--context", context).Flag("--alias", a.Fields.Get("alias")).Flag("--idle", a.Fields.Get("idle")).
		Flag("--balancer", a.Fields.Get("balancer")).Flag("--page-text", a.Fields.Get("page")).Flag("--reason", a.Fields.Get("reason"))
	before, flags, after := c.Parts()
	return [3]string{before, flags, after}
}

// Quiet returns the time without requests after which the worker is considered drained.
func (a *actionDialog) Quiet() time.Duration { return a.Now.RequiredIdle() }

// Clients returns the clients that keep the drain waiting.
func (a *actionDialog) Clients() []api.DrainClient { return a.Now.ActiveClients(a.Quiet()) }

// SessionWarning explains why sessions can outlast the drain, or returns "" if none can.
func (a *actionDialog) SessionWarning() string { return a.Now.SessionWarning(a.Quiet()) }

// DefaultIdle returns the label of the default idle time.
func (a *actionDialog) DefaultIdle() string {
	idle := textfmt.Duration(a.Now.DefaultIdle())
	if reason := a.Now.IdleReason(); reason != "" {
		return idle + " (" + reason + ")"
	}
	return idle + " (default)"
}

// drainProgress is the progress of a drain, formatted for display.
type drainProgress struct {
	Requests          int // requests in flight on all replicas
	Idle, Quiet, Left string
	Most, Value       int // idle time in seconds: Most is required, Value has elapsed
}

// Progress returns the progress of the drain.
func (a *actionDialog) Progress() drainProgress {
	quiet, idle := a.Quiet(), time.Duration(a.Now.Idle*float64(time.Second))
	p := drainProgress{Requests: a.Now.InFlight, Idle: textfmt.Duration(idle), Quiet: textfmt.Duration(quiet), Most: int(quiet.Seconds())}
	switch {
	case len(a.Now.Partitioned) > 0:
		p.Left = "unknown until all replicas respond"
	case a.Now.InFlight > 0 && a.Now.TCP:
		p.Idle = "0s"
		p.Left = p.Quiet + " after the last connection closes"
	case a.Now.InFlight > 0:
		p.Idle, p.Left = "0s", p.Quiet+" after the last request"
	case idle < quiet:
		p.Value = int(idle.Seconds())
		p.Left = textfmt.Duration(quiet-idle) + " if no further requests arrive"
	default:
		p.Value, p.Left = p.Most, "none"
	}
	return p
}

// Empty reports whether the worker is fully drained and can be stopped.
func (a *actionDialog) Empty() bool { return len(a.Now.Unconfirmed) == 0 && a.Now.Over(a.Quiet()) }

// Whole reports whether the action targets one application while the entire worker is drained or
// held.
func (a *actionDialog) Whole() bool { return a.Context != "" && a.Known != nil && a.Known.Hold != nil }

// Reached reports whether any replica can reach the worker, in which case it will re-register after
// removal.
func (a *actionDialog) Reached() bool {
	return slices.Contains(slices.Collect(maps.Values(a.Known.Reachable)), true)
}
