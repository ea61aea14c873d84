package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// act is what the dialog behind a button shows: what will happen, who is hurt by it, and the command that does the
// same. The script sends its form to the API. Then it shows how far the change is.
type act struct {
	Do     string // drain, hold, release, add, remove, lead, remove-replica
	Title  string
	Role   string // that it takes
	Stage  string // ask, running, done, or nobody: there is no such worker or replica
	Done   bool   // the script has just done it
	Send   string // the request to the API, as "POST /api/v1/workers/app-1/drain"
	Fields url.Values

	Worker, Context, Alias string
	Known                  *admin.Worker // nil: it is not registered
	Now                    admin.Drain   // what still goes to it, and what operators want of it
	Without                []string      // applications that new users would not reach without it
	Also                   []string      // its applications that are drained or held apart from it
	Leaderless             bool          // the cluster has no leader, so it would say no

	Replica string
	Member  member
}

// actions are the values of data-act.
var actions = map[string]struct{ title, role, command string }{
	"drain":          {"Drain", "drain", "drain"},
	"hold":           {"Hold", "drain", "hold"},
	"release":        {"Release", "drain", "release"},
	"add":            {"Add static worker", "admin", "workers add"},
	"remove":         {"Remove", "admin", "workers remove"},
	"lead":           {"Transfer leadership to", "admin", "replicas transfer"},
	"remove-replica": {"Remove replica", "admin", "replicas remove"},
}

func (c *Console) act(q *request) (any, error) {
	v := q.URL.Query()
	a := &act{Do: v.Get("do"), Done: v.Has("done"), Fields: v, Worker: v.Get("worker"), Context: v.Get("context"), Alias: v.Get("alias"), Replica: v.Get("replica")}
	kind, known := actions[a.Do]
	if !known {
		return nil, admin.Wrong{Field: "do", Err: errors.New("do: must be drain, hold, release, add, remove, lead or remove-replica")}
	}
	a.Title, a.Role, a.Send = kind.title, kind.role, a.request()
	switch {
	case a.Do == "lead", a.Do == "remove-replica" && a.Replica != "":
		s := c.Status()
		a.ofReplica(&s)
		return a, nil
	case a.Do == "add":
		a.Worker = v.Get("name") // once it has one
	case a.Worker == "" && (a.Context == "" || a.Do == "remove"):
		return nil, admin.Wrong{Field: "worker", Err: errors.New("the URL does not specify a worker, application or replica for this action")}
	}
	a.Leaderless = c.Status().Cluster.Leader == ""
	list := c.Workers()
	if i := slices.IndexFunc(list.Workers, func(w admin.Worker) bool { return w.Route == a.Worker }); i >= 0 {
		a.Known = &list.Workers[i]
		a.Without = list.Without(a.Worker, a.Context, a.Alias)
	}
	if a.Do != "add" {
		a.Now = c.Drained(q.Context(), a.Worker, a.Context)
	}
	a.ofWorker()
	return a, nil
}

// ofWorker finds out how far the change of a worker or an application is.
func (a *act) ofWorker() {
	if a.Known != nil && a.Context == "" {
		for _, c := range a.Known.Contexts {
			if c.Hold != nil && !c.Hold.AllWorkers {
				a.Also = append(a.Also, c.Path)
			}
		}
	}
	hold := a.Now.Hold
	a.Stage = "ask"
	switch {
	case a.Done && (a.Do == "add" || a.Do == "remove"):
		a.Stage = "done"
	case a.Do == "remove" && a.Known == nil:
		a.Stage = "nobody"
	case a.Do == "add", a.Do == "remove": // it asks
	case a.Worker != "" && a.Known == nil && hold == nil:
		a.Stage = "nobody"
	case a.Do == "release" && hold == nil && (a.Done || a.Also == nil):
		a.Stage = "done"
	case hold != nil && hold.Mode == a.Do:
		a.Stage = "running"
	}
}

// request is what the script sends to the API.
func (a *act) request() string {
	switch a.Do {
	case "lead":
		return "POST /api/v1/transfer?to=" + url.QueryEscape(a.Replica)
	case "remove-replica":
		return "DELETE " + admin.URLFor("/api/v1/replicas/{replica}", a.Replica, nil)
	case "add":
		return "POST /api/v1/workers"
	case "remove":
		return "DELETE " + admin.URLFor("/api/v1/workers/{route}", a.Worker, nil)
	}
	if a.Worker == "" {
		return "POST /api/v1/contexts/" + a.Do
	}
	return "POST " + admin.URLFor("/api/v1/workers/{route}/"+a.Do, a.Worker, nil)
}

// Command returns the equivalent command in three parts. The script replaces the second one, the flags, as the user types.
func (a *act) Command() [3]string {
	c := textfmt.Command(strings.Fields("quorate "+actions[a.Do].command)...).Operands(textfmt.NonEmpty(cmp.Or(a.Worker, a.Replica))...).
		Flag("--context", a.Fields.Get("context")).Flag("--alias", a.Fields.Get("alias")).Flag("--idle", a.Fields.Get("idle")).
		Flag("--page-text", a.Fields.Get("page")).Flag("--reason", a.Fields.Get("reason"))
	before, flags, after := c.Parts()
	return [3]string{before, flags, after}
}

// Quiet is for how long no request must have come to a drained worker.
func (a *act) Quiet() time.Duration {
	if d, err := time.ParseDuration(a.Fields.Get("idle")); err == nil && d > 0 {
		return d
	}
	return admin.DrainedAfter
}

// progress is how far a drain is, for people.
type progress struct {
	Requests          int // in flight, through all replicas
	Idle, Quiet, Left string
	Most, Value       int // seconds without a request: needed, and so far
}

// Progress says how long it takes until the worker is empty.
func (a *act) Progress() progress {
	quiet, idle := a.Quiet(), time.Duration(a.Now.Idle*float64(time.Second))
	p := progress{Requests: a.Now.InFlight, Idle: textfmt.Duration(idle), Quiet: textfmt.Duration(quiet), Most: int(quiet.Seconds())}
	switch {
	case a.Now.InFlight > 0:
		p.Idle, p.Left = "0s", p.Quiet+" after the last request"
	case idle < quiet:
		p.Value, p.Left = int(idle.Seconds()), textfmt.Duration(quiet-idle)+" if no further requests arrive"
	default:
		p.Value, p.Left = p.Most, "none"
	}
	return p
}

// Empty says that a drained worker can be stopped.
func (a *act) Empty() bool { return len(a.Now.Unconfirmed) == 0 && a.Now.Over(a.Quiet()) }

// Whole says that operators drain or hold the whole worker, while this is about one of its applications.
func (a *act) Whole() bool { return a.Context != "" && a.Known != nil && a.Known.Hold != nil }

// Reached says whether some replica reaches the worker, so that it registers again if it is removed.
func (a *act) Reached() bool {
	for _, yes := range a.Known.Reachable {
		if yes {
			return true
		}
	}
	return false
}
