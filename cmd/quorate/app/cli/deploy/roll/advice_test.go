package roll

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// waysOut returns the alternatives that advice offers. Each is a list of commands.
func waysOut(advice string) (ways [][]string) {
	var first []string
	for line := range strings.Lines(advice) {
		parts := strings.Split(line, "`")
		if strings.HasPrefix(line, "First") {
			first = strings.Split(parts[1], " && ")
		} else if len(parts) > 1 {
			ways = append(ways, slices.Concat(first, strings.Split(parts[1], " && ")))
		}
	}
	return ways
}

// execute runs a printed command, and those that it prints in turn.
func (c *fakeCluster) execute(t *testing.T, command string) {
	d, f := c.deployment(), pflag.NewFlagSet("", pflag.ContinueOnError)
	addr, application, abandon := f.String("addr", "", ""), f.String("context", "", ""), f.Bool("abandon", false, "")
	f.BoolVar(&d.Resume, "resume", false, "")
	f.BoolVar(&d.StartOver, "start-over", false, "")
	f.BoolVar(&d.SkipJudgement, "skip-judgement", false, "")
	f.BoolVar(&d.OnlyContext, "only-context", false, "")
	f.StringSliceVar(&d.Workers, "worker", nil, "")
	f.StringSliceVar(&d.Expendable, "allow-outage", nil, "")
	err := f.Parse(strings.Fields(command))
	switch words := strings.Join(f.Args(), " "); {
	case err != nil || *addr != "lb1":
		t.Fatalf("%s: wrong flags: %v", command, err)
	case f.Arg(1) == "release":
		delete(c.holds, f.Arg(2))
	case words == "quorate rollout rollback /shop":
		c.rollouts[0].State = "rolled_back"
	case words == "quorate rollout finish /shop" && c.rollouts[0].State != "running":
		c.rollouts = nil
	case words == "quorate workers roll" && *application == "/shop" && *abandon:
		var advice string
		_, advice, err = d.Abandon(t.Context())
		for _, next := range slices.Concat(waysOut(advice)...) {
			c.execute(t, next)
		}
	case words == "quorate workers roll deploy" && *application == "/shop":
		if d.SkipJudgement {
			c.verdict.Harm = "it still fails"
		}
		if d.StartOver {
			c.updated = nil
		}
		_, err = d.Run(t.Context())
		if slices.ContainsFunc(c.workers, func(w api.Worker) bool { return !slices.Contains(c.updated, w.Route) }) {
			t.Errorf("%s: only %q are updated", command, c.updated)
		}
	default:
		err = errors.New("unknown command")
	}
	if err != nil {
		t.Errorf("%s: %v", command, err)
	}
}

// repair corrects the faults of all scenarios.
func (c *fakeCluster) repair() {
	c.drainTime = 0
	c.onUpdate, c.holdErr, c.verdict = nil, nil, api.RollVerdict{Judged: true}
	maps.DeleteFunc(c.holds, func(_ string, h api.Hold) bool { return h.Reason == "repair" })
	for i := range c.workers {
		w := &c.workers[i]
		w.Load, w.Contexts[0].Health = 1, nil
		w.Contexts = slices.DeleteFunc(w.Contexts, func(x api.Context) bool { return x.Path == "/api" })
	}
}

func TestEveryPrintedCommandEndsAStoppedDeployment(t *testing.T) {
	// These runs cannot know a way out, but the next attempt does.
	needsRetry := []string{"another run takes over", "an operator's hold cannot be read"}
	for name, scenario := range scenarios {
		if scenario.err == "" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			for i, count := 0, 1; i < count; i++ {
				synctest.Test(t, func(t *testing.T) {
					c := newFakeCluster("w10", "w2", "w1")
					scenario.prepare(c)
					err := c.run(t, scenario.options)
					c.repair()
					if slices.Contains(needsRetry, name) {
						err = c.run(t, nil)
					}
					hinted, _ := errors.AsType[textfmt.Hinted](err)
					ways := waysOut(hinted.Hint)
					count = len(ways)
					if count <= i || (c.updated != nil && !strings.Contains(hinted.Hint, "To go back")) ||
						(errors.Is(err, errHarm) && !strings.Contains(hinted.Hint, "--skip-judgement")) {
						t.Fatalf("a way out is missing:\n%s", hinted.Hint)
					}
					for _, command := range ways[i] {
						c.execute(t, command)
					}
					if len(c.holds)+len(c.rolls.Rolls) > 0 {
						t.Errorf("%q has left %+v and %+v", ways[i], c.holds, c.rolls.Rolls)
					}
				})
			}
		})
	}
}

func TestAdviceOffersOnlyWhatCanHelp(t *testing.T) {
	const (
		retry  = "Nothing was changed.\nTo try again\n"
		outage = "To continue, even if that causes an outage\n"
		goBack = "To go back or deploy a correction, give your script that version\n"
	)
	judge := func(d *Deployment) {
		d.workers["w1"].Stage, d.verdict.Harm = api.RollUpdated, "it fails"
		d.workers["w2"].Stage, d.workers["w2"].reason = api.RollUpdated, ownDrain.Reason
	}
	commands := regexp.MustCompile(": `.*`")
	for name, test := range map[string]struct {
		prepare func(*Deployment)
		failure error
		want    string // without the commands
	}{
		"error":                       {func(*Deployment) {}, errBroken, retry},
		"refusal":                     {func(*Deployment) {}, ErrRefused, retry + ifNoRestart + "\n" + outage},
		"refusal with --only-context": {func(d *Deployment) { d.OnlyContext = true }, ErrRefused, retry + outage},
		"outage is already allowed":   {func(d *Deployment) { d.Expendable = []string{"/shop"} }, errShortage, retry},
		"harm": {judge, errHarm, "Still in service with the new version: w1.\nStill drained: w2.\n" +
			"To judge this version again\nTo continue regardless\n" + goBack + "To give up\n"},
		"error after a judgement": {judge, errBroken, "Already deployed: w1.\nStill drained: w2.\n" +
			"To continue, once the fault is corrected\n" + goBack + "To give up\n"},
	} {
		d := newFakeCluster("w1", "w2").deployment()
		mustPlan(t, d)
		test.prepare(d)
		if got := commands.ReplaceAllString(d.advice(test.failure), ""); got != test.want {
			t.Errorf("%s: got:\n%swant:\n%s", name, got, test.want)
		}
	}
}
