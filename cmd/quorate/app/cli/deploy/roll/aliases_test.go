package roll

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/internal/textfmt"
)

func TestDeploymentThatChangesAliasesCompletesAndResumes(t *testing.T) {
	type site struct {
		host    string
		aliases []string
	}
	unnamed, named := site{"", []string{"localhost"}}, site{"shop.example", []string{"localhost", "shop.example"}}
	both := site{"shop.example", []string{"localhost", "shop.example", "store.example"}}
	for name, change := range map[string]struct {
		from, to site
		endsSite bool // no worker serves the site's name afterwards
	}{
		"first name added":    {unnamed, named, false},
		"second name added":   {named, both, false},
		"second name removed": {both, named, false},
		"first name removed":  {both, site{"store.example", []string{"localhost", "store.example"}}, false},
		"only name removed":   {named, unnamed, true},
	} {
		start := func(failAt string) *fakeCluster {
			c := newFakeCluster("w1", "w2", "w3")
			c.drainTime = 5 * pollInterval
			deploy := func(worker string, s site) {
				x := &c.worker(worker).Contexts[0]
				x.Host, x.Aliases = s.host, s.aliases
			}
			for _, w := range c.workers {
				deploy(w.Route, change.from)
			}
			c.onUpdate = func(worker string) error {
				if worker == failAt {
					failAt = ""
					return errors.New("failed")
				}
				deploy(worker, change.to)
				return nil
			}
			return c
		}
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := start("")
				if change.endsSite {
					err := c.run(t, nil)
					c.want(t, err, "shop.example/shop has 0 available workers", "w1 w2", "")
					hinted, _ := errors.AsType[textfmt.Hinted](err)
					c.execute(t, waysOut(hinted.Hint)[1][0]) // --allow-outage
					return
				}
				c.want(t, c.run(t, nil), "", "w1 w2 w3", "")
				c = start("w2")
				c.want(t, c.run(t, nil), "failed", "w1 w2", "w2")
				c.want(t, c.run(t, resume), "", "w2 w3", "")
			})
		})
	}
}

func TestRefusalNamesTheCommandThatRemovesMachineNames(t *testing.T) {
	for name, change := range map[string]func(*Options){
		"path alone":     nil,
		"listed workers": func(o *Options) { o.Workers = []string{"w1", "w2"} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFakeCluster("w1", "w2", "w3") // w3 lists no name, and must stay in service
				c.drainTime = 5 * pollInterval
				for _, worker := range []string{"w1", "w2"} {
					x := &c.worker(worker).Contexts[0]
					x.Host = worker + ".corp.example"
					x.Aliases = []string{"localhost", x.Host}
				}
				c.onUpdate = func(worker string) error {
					x := &c.worker(worker).Contexts[0]
					x.Host, x.Aliases = "", []string{"localhost"}
					return nil
				}
				err := c.run(t, change)
				c.want(t, err, "/shop matches several applications", "", "")
				hinted, _ := errors.AsType[textfmt.Hinted](err)
				const want = "quorate workers roll --context /shop --addr lb1 --worker w1,w2 --allow-outage /shop -- deploy"
				if got := waysOut(hinted.Hint)[0][0]; got != want {
					t.Errorf("got the command %q, want %q", got, want)
				}
				err = c.run(t, func(o *Options) { o.Workers, o.Expendable = []string{"w1", "w2"}, []string{"/shop"} })
				c.want(t, err, "", "w1 w2", "")
			})
		})
	}
}

func TestListedWorkersOfDifferentSitesAreRefused(t *testing.T) {
	c := newFakeCluster("w1", "w2")
	c.worker("w1").Contexts, c.worker("w2").Contexts = shopsAt("a.example"), shopsAt("b.example")
	err := c.run(t, func(o *Options) { o.Workers, o.Expendable = []string{"w1", "w2"}, []string{"/shop"} })
	c.want(t, err, "/shop matches several applications", "", "")
}
