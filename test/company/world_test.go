package company

import (
	"fmt"
	"strings"
)

// A world is one run of a scenario: the cluster, the model and the visitors.
type world struct {
	layout
	cluster *cluster
	counts  map[string]int // how often each operation, check and exception has occurred

	apps     []*application
	workers  []*worker
	sessions []session
	browsers []session // each instance's first visitor, who keeps its cookie and opens the neighbors
	backup   *backup
	lastID   int // of a session

	transcript []string
	violation  *violation // the first
}

// A violation is a difference between the product and the model.
type violation struct{ rule, detail, after string }

// kind distinguishes the violations that probably have different causes.
func (v *violation) kind() string { return v.rule + ", after " + v.after }

// play runs a scenario until its first violation. It skips the steps that do not apply.
func play(c *cluster, s scenario, counts map[string]int) *world {
	w := &world{layout: s.layout, cluster: c, counts: counts}
	c.reset(s.layout)
	for _, t := range s.teams {
		w.addTeam(t)
	}
	last := "the first registrations"
	w.visitAll()
	for _, next := range s.steps {
		if w.violation != nil {
			break
		}
		lines := len(w.transcript)
		if x := w.findInstance(next.worker, next.site); x != nil {
			operations[next.operation](w, x, next.options)
		}
		if len(w.transcript) > lines {
			last = next.operation
			counts[last]++
			w.visitAll()
		}
	}
	if w.violation != nil {
		w.violation.after = last
	}
	return w
}

func (w *world) addTeam(t team) {
	var apps []*application
	for _, s := range t.sites {
		apps = append(apps, &application{site: s, balancer: t.balancer})
	}
	w.apps = append(w.apps, apps...)
	for _, domain := range domains {
		for range t.size {
			w.addWorker(t, domain, apps)
		}
	}
}

func (w *world) findInstance(worker string, s site) *instance {
	for _, a := range w.apps {
		for _, x := range a.instances {
			if a.site == s && x.worker.name == worker {
				return x
			}
		}
	}
	return nil
}

// twinOf returns the application with the same selector in the other balancer, or nil.
func (w *world) twinOf(a *application) *application {
	for _, other := range w.apps {
		if other != a && other.site == a.site && !w.isDeclared {
			return other
		}
	}
	return nil
}

// note adds a step to the transcript.
func (w *world) note(format string, args ...any) {
	w.transcript = append(w.transcript, fmt.Sprintf(format, args...))
}

func (w *world) fail(rule, format string, args ...any) {
	if w.violation == nil {
		w.violation = &violation{rule: rule, detail: fmt.Sprintf(format, args...)}
	}
}

// quorate runs a command, and adds it to the transcript.
func (w *world) quorate(words ...string) (output string, err error) {
	line := strings.Join(words, " ")
	output, err = w.cluster.run(line)
	if err != nil {
		line += "   # " + err.Error()
	}
	w.note("quorate %s", line)
	return output, err
}

// expectSuccess fails if a command that the manual allows has been refused.
func (w *world) expectSuccess(err error) {
	if err != nil {
		w.fail("a valid command is refused", "%v", err)
	}
}
