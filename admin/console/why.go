package console

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/textfmt"
)

// whyPage explains how a request is routed, and suggests remedies if the client would get an error.
type whyPage struct {
	Asked  map[string]string // form values by field name
	Wrong  string            // validation error
	Field  string            // name of the invalid field
	First  string            // earliest available time; set if the requested time is before it
	Answer *api.Why          // nil if the form is empty or invalid
	Result string            // the response that the client gets
	Good   bool              // a healthy worker handles the request
	But    string            // the selected worker's problem, such as "is unreachable"
	Steps  []api.Step        // routing steps, except the first, the last and those about single workers
	State  time.Time         // timestamp of the cluster state that the explanation is based on

	Workers []candidate
	More    int // number of omitted workers
	Next    []advice
	Command string
}

// candidate is a worker that runs the requested application.
type candidate struct{ Name, Status, Why string }

// advice is a suggested remedy, with an optional button.
type advice struct {
	Worker, Context, Alias string
	Also                   []string // other workers with the same application in the same state
	Text                   string
	Release                bool // show a button that releases Worker or Context
}

// maxCandidates is the number of workers that the page lists.
const maxCandidates = 20

// whyFields lists the parameters of the page, which match those of GET /api/v1/why.
var whyFields = []string{"url", "cookie", "at", "method", "header", "client", "scheme", "port", "certificate"}

func (c *Console) loadWhy(q *request) (any, error) {
	v := q.URL.Query()
	y := &whyPage{Asked: map[string]string{}}
	for _, name := range whyFields {
		y.Asked[name] = strings.TrimSpace(v.Get(name))
	}
	if y.Asked["url"] == "" {
		return y, nil
	}
	v["cookie"] = parsePastedCookie(y.Asked["cookie"])
	v["header"] = textfmt.NonEmpty(v["header"]...)
	question, err := api.ReadQuestion(v)
	if err == nil {
		var answer api.Why
		question.Disclosure = q.disclosure()
		answer, err = c.Why(question)
		y.Answer = &answer
	}
	if err != nil {
		y.Answer, y.Wrong = nil, err.Error()
		y.First = api.EarliestMoment(err)
		if wrong, ok := errors.AsType[api.InvalidRequestError](err); ok {
			y.Field = wrong.Field
		}
		return y, nil
	}
	command := textfmt.Command("quorate", "why").Operands(y.Asked["url"])
	for _, name := range whyFields[1:] {
		switch name {
		case "certificate":
			command = command.Switch("--certificate", question.Certificate)
		case "header":
			for _, line := range question.Headers {
				command = command.Flag("--header", line)
			}
		default:
			command = command.Flag("--"+name, strings.Join(v[name], "; "))
		}
	}
	y.Command = command.String()
	y.splitSteps()
	if q.At == "" && !y.Good && y.Answer.Context != "" {
		list := c.Workers()
		y.suggestRemedies(&list, c.Status().Workers.Holds, strings.ToLower(cmp.Or(hostport.Host(question.Host), question.Host)))
	}
	return y, nil
}

// parsePastedCookie accepts a complete Cookie header, its value, or a bare session ID.
func parsePastedCookie(pasted string) []string {
	if name, value, found := strings.Cut(pasted, ":"); found && strings.EqualFold(strings.TrimSpace(name), "cookie") {
		pasted = strings.TrimSpace(value)
	}
	switch {
	case pasted == "":
		return nil
	case !strings.Contains(pasted, "="):
		pasted = "JSESSIONID=" + pasted
	}
	return []string{pasted}
}

// splitSteps distributes the steps of the explanation over the fields of the page.
func (y *whyPage) splitSteps() {
	for _, s := range y.Answer.Steps {
		switch s.Step {
		case "at":
			y.State, _ = time.Parse(time.RFC3339, y.Answer.At)
		case "answer":
			y.Result = s.Detail
		case "worker":
			if len(y.Workers) == maxCandidates {
				y.More++
				continue
			}
			y.Workers = append(y.Workers, candidate{s.Worker, s.Status, s.Why})
		default:
			y.Steps = append(y.Steps, s)
		}
	}
	switch a := y.Answer; {
	case a.Worker == "":
	case a.Problem != "":
		y.But, y.Result = a.Problem, a.Consequence
	default:
		y.Good, y.Result = true, a.Failover
	}
}

// ServesFile reports whether the response is a static file.
func (y *whyPage) ServesFile() bool { return y.Answer.Status != nil && *y.Answer.Status == 200 }

// Unknown reports whether no worker has an application for the path.
func (y *whyPage) Unknown() bool { return y.Answer != nil && y.Answer.NoContext }

// Meant returns the path that the user probably intended when they entered a name without a slash,
// which was parsed as a host.
func (y *whyPage) Meant() string {
	if typed := y.Asked["url"]; y.Unknown() && !strings.ContainsAny(typed, "/?") {
		return "/" + typed
	}
	return ""
}

// Key identifies the result, so that live updates can tell when it has changed. It ignores the
// selected worker, because weighted round-robin picks a different one for every new session and the
// page would change constantly.
func (y *whyPage) Key() string {
	all := y.Answer.Context
	for _, w := range y.Workers {
		all += "\n" + w.Name + " " + w.Status
	}
	return fmt.Sprintf("%t%08x", y.Good, crc32.ChecksumIEEE([]byte(all)))
}

// suggestRemedies lists the actions that would let the request for a host reach a worker again.
func (y *whyPage) suggestRemedies(list *api.Workers, holds []api.Intent, host string) {
	const limit = 5
	path := y.Answer.Context
	if x := y.Answer.Hold; x != nil {
		y.Next = append(y.Next, advice{Context: x.Context, Alias: x.Alias, Release: true, Text: "was " + describeHold(&x.Hold) + " on all workers."})
	}
	for _, c := range y.Workers {
		i := slices.IndexFunc(list.Workers, func(w api.Worker) bool { return w.Route == c.Name })
		if i < 0 {
			continue
		}
		w := &list.Workers[i]
		own := contextAt(w, host, path)
		if own == nil {
			continue
		}
		x := advice{Worker: w.Route}
		switch {
		case w.Hold != nil:
			x.Release, x.Text = true, "was "+describeHold(w.Hold)+"."
		case own.Hold != nil && !own.Hold.AllWorkers:
			x.Context = path
			x.Alias = releaseOf(holds, w, own).Alias
			x.Release = true
			x.Text = "was " + describeHold(own.Hold) + "."
		case w.Status == "suspect", !w.Usable && w.Status != "up" && w.Status != "standby":
			x.Text = "is " + w.Status + ". " + nextStep(w)
		case own.Status != enabled:
			x.Context = path
			x.Text = "was " + strings.ToLower(own.Status) + " by the worker itself. Start the application on the worker."
		default:
			continue
		}
		same := slices.IndexFunc(y.Next, func(n advice) bool { return !n.Release && n.Context != "" && n.Text == x.Text })
		if same >= 0 {
			y.Next[same].Also = append(y.Next[same].Also, w.Route)
		} else if len(y.Next) < limit {
			y.Next = append(y.Next, x)
		}
	}
}

func describeHold(h *api.Hold) string {
	word := map[string]string{"drain": "set to drain", "hold": "put on hold"}[h.Mode] + " by " + h.By
	if h.Reason != "" {
		word += " (" + h.Reason + ")"
	}
	return word
}

// Schemes returns the options of the scheme field.
func (q *request) Schemes() []string { return []string{"http", "https"} }

// Step returns the title of a routing step.
func (q *request) Step(step string) string { return cmp.Or(stepTitles[step], step) }

var stepTitles = map[string]string{
	"listener": "Listener", "setting": "Setting", "rule": "Rule", "file": "Static file", "host": "Host", "context": "Application", "balancer": "Balancer", "session": "Session", "cookie": "Cookie", "tls": "Worker TLS", "route": "Session route", "domain": "Failover domain",
	"zone": "Zone", "choose": "Worker selection", "hold": "Maintenance", "limit": "Concurrency limit", "wait": "Wait for a worker", "cache": "Cache", "reach": "Reachability at that time", "dates": "Dates",
}
