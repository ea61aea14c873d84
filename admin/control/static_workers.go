package control

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/raftnode"
)

// AddWorker registers or updates a static worker, which the request describes like an item of shared.workers.
func (c *Call) AddWorker(q *api.AddWorkerRequest) (out api.Added, err error) {
	written, err := config.LoadWorker(q.Worker)
	if err != nil {
		return out, sharedsettings.InvalidKeyError(err)
	}
	err = c.untilNoConflict(func() (err error) {
		out, err = c.tryAddWorker(written, q.Replace)
		return err
	})
	if err != nil {
		return out, err
	}
	w := written.Canonical("")
	out.Trouble = c.probeWorker(c.ctx, fsm.JVMRoute(w.Name))
	if c.needsTLS(c.ctx, w) {
		out.Trouble = w.URL + " expects TLS: its URL must start with https://"
	}
	out.Unconfirmed = c.Unconfirmed(out.Index)
	return out, nil
}

func (c *Call) tryAddWorker(written config.Worker, mayReplace bool) (api.Added, error) {
	now := c.state
	if err := sharedsettings.CheckZone(written, now.Settings(), "zone"); err != nil {
		return api.Added{}, err
	}
	balancer := now.Settings().DefaultBalancer
	w := written.Canonical(balancer)
	out := api.Added{Route: w.Name, URL: w.URL, Contexts: w.ContextPaths(), FileDiffers: sharedsettings.FileDiffers(c.LocalConfig(), w, balancer), Also: []string{}}
	all := sharedsettings.StaticWorkersOf(sharedsettings.RelatedNodes(now, w), balancer)
	is, known := all[w.Name]
	var cookie *config.Worker // a worker in the same balancer that uses a different cookie
	for _, other := range sharedsettings.SortedWorkers(all) {
		if other.Name == w.Name {
			continue
		}
		if w.Shares(&other) {
			out.Also = append(out.Also, other.Name)
		}
		cookiesDiffer := w.AffinityCookie != "" && other.AffinityCookie != "" && other.AffinityCookie != w.AffinityCookie
		if other.Balancer == w.Balancer && cookiesDiffer {
			cookie = &other
		}
	}
	switch {
	case known && sharedsettings.SameWorker(is, w):
		return out, nil
	case known && !mayReplace:
		refusal := endpoint.Errorf(endpoint.Refused, "%s already exists with the URL %s", w.Name, is.URL).In("name")
		refusal.Hint = "To change it, use --replace (API: ?replace=true)"
		return out, refusal
	case cookie != nil:
		return out, &api.Refused{Detail: fmt.Sprintf("this balancer uses the session cookie %s, set by worker %s: use the same cookie or a different balancer", cookie.AffinityCookie, cookie.Name)}
	}
	if err := c.checkConflicts(c.ctx, now, w); err != nil {
		return out, err
	}
	change := c.plan(whatif.AddWorker, sharedsettings.RegistrationCommands(w, now.Node(fsm.JVMRoute(w.Name)))...)
	change.Workers = []config.Worker{written}
	isListed := known && !now.Node(fsm.JVMRoute(w.Name)).Config.Unlisted
	change.Commands[0].Config.Unlisted = !isListed && now.Schema() >= fsm.UnlistedSchema
	now.Guard(&change.Commands[0])
	done, err := c.commit(change)
	out.Index = done.index
	out.Warnings = done.Warnings
	out.Replaced = known
	return out, err
}

// checkConflicts returns an error if the name or address of w belongs to an MCMP worker, or if the
// address belongs to a replica.
func (c *Call) checkConflicts(ctx context.Context, now *fsm.State, w config.Worker) error {
	scheme, host, port := w.Address()
	for _, n := range now.Nodes() {
		if n.Removed != 0 || n.Config.Fixed {
			continue
		}
		at := n.Config.URL()
		switch {
		case string(n.Route) == w.Name:
			return &api.Refused{Detail: fmt.Sprintf("%s is already registered through MCMP, from %s. Choose another name, or stop and remove that worker", w.Name, at)}
		case n.Config.Port == port && strings.EqualFold(n.Config.Host, host):
			return &api.Refused{Detail: fmt.Sprintf("%s has registered %s through MCMP, so that address already receives requests. To replace it, stop and remove that worker", n.Route, at)}
		}
	}
	if w.IsTCP() {
		return checkNotListener(w, c.Raft.Members())
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := c.Prober.CheckAddress(ctx, scheme, host, port); health.IsReplica(err) {
		return &api.Refused{Detail: err.Error()}
	}
	return nil
}

// checkNotListener returns an error if w has the address of a replica's TCP listener for its own balancer. No probe
// can detect that, because it must send nothing.
func checkNotListener(w config.Worker, members []raftnode.Member) error {
	for _, m := range members {
		replica := api.Replica{Addresses: api.Addresses(m.Report.Addresses)}
		at := slices.Index(replica.ShownTrafficAddresses(), w.URL)
		if at >= 0 && replica.Addresses.TCP[replica.Addresses.Traffic[at]] == w.Balancer {
			return &api.Refused{Detail: fmt.Sprintf("%s is the listener of %s for this balancer, so connections would loop: use the address of the server itself", w.URL, m.Name)}
		}
	}
	return nil
}

// probeWorker returns why this replica cannot reach a worker, or "" if it can.
func (c *Call) probeWorker(ctx context.Context, r fsm.JVMRoute) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	c.Prober.Verify(ctx, r)
	_ = c.Prober.Check(ctx, r) // ignore the error; Reachable reports the result below
	if ok, err := c.Prober.Reachable(r); !ok && err != nil {
		return c.Replica + " cannot reach it: " + health.Cause(err)
	}
	if ctx.Err() != nil {
		return c.Replica + " cannot reach it: it accepted a connection, but did not respond in time"
	}
	return ""
}

// needsTLS reports whether a worker expects TLS although its URL has the scheme http.
func (c *Call) needsTLS(ctx context.Context, w config.Worker) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	scheme, host, port := w.Address()
	return scheme == "http" && c.Prober.NeedsTLS(ctx, host, port)
}
