//go:build check

package interop

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/sitenet"
	"github.com/quorate/quorate/mcmp/client"
)

const (
	// minorityReplica is the index of the only replica in minoritySite.
	minorityReplica = 2

	// maxRecovery allows a worker to time out twice on a replica that was silent, and then to take
	// two status intervals to register again.
	maxRecovery = 60 * time.Second
	// healObservation outlasts the retransmission of messages that timed out during a cut, and the
	// time for which a replica with a quorum keeps a provisional worker.
	healObservation = 90 * time.Second
)

var (
	majoritySite = sitenet.DC1
	minoritySite = sitenet.DC2
)

// A siteCluster is a cluster that spans several sites, with the default timers.
type siteCluster struct {
	*sitenet.Cluster
	t       *testing.T
	network *sitenet.Network
}

// newCluster prepares a replica in each site of the layout, with additional settings.
func newCluster(t *testing.T, n *sitenet.Network, layout []sitenet.Site, set ...string) *siteCluster {
	return &siteCluster{n.NewCluster(layout, set...), t, n}
}

// startSiteCluster starts two replicas in majoritySite and one in minoritySite, without zones.
func startSiteCluster(t *testing.T) *siteCluster {
	t.Helper()
	n := sitenet.New(t, sitenet.RoundTrip, majoritySite, minoritySite)
	c := newCluster(t, n, []sitenet.Site{majoritySite, majoritySite, minoritySite})
	c.StartAll()
	return c
}

// cutSites starts a partition, and waits until only the majority has a leader.
func (c *siteCluster) cutSites() {
	c.t.Helper()
	c.network.Isolate(minoritySite)
	e2ekit.WaitFor(c.t, e2ekit.Timeout, "a leader only in the majority", func() error {
		if c.Status(minorityReplica).Cluster.Leader != "" {
			return errors.New("the minority has a leader")
		}
		leader, err := c.LeaderOf(c.t.Context(), c.ReplicasIn(majoritySite)...)
		if leader == c.Replicas[minorityReplica] {
			return errors.New("the majority follows the minority")
		}
		return err
	})
}

// checkStored returns an error unless each replica has stored exactly the given workers, with their
// addresses and their contexts enabled.
func (c *siteCluster) checkStored(workers []*siteWorker) error {
	var want []string
	for _, w := range workers {
		want = append(want, w.route+" at "+w.host.Address)
		for _, path := range w.contexts {
			want = append(want, w.route+" "+path+" ENABLED")
		}
	}
	for _, r := range c.Replicas {
		stored, err := listStored(r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
		missing, extra := subtract(want, stored), subtract(stored, want)
		if len(missing)+len(extra) > 0 {
			return fmt.Errorf("%s lacks %q, and has %q in excess", r.Name, missing, extra)
		}
	}
	return nil
}

// listStored describes the workers and contexts in the replicated state of r.
func listStored(r *localcluster.Replica) (list []string, err error) {
	reply, err := e2ekit.TrySendMCMP(r.MCMP, "INFO", "/", "")
	if err != nil {
		return nil, err
	}
	if reply.Status != http.StatusOK || reply.Age != "" { // without a quorum, INFO includes local changes
		return nil, errors.New("no quorum has confirmed INFO")
	}
	info, err := client.ParseInfo(reply.Body)
	for _, n := range info.Nodes {
		list = append(list, n.Name+" at "+n.Field("Host"))
		for _, v := range n.VHosts {
			for _, x := range v.Contexts {
				list = append(list, n.Name+" "+x.Path+" "+string(x.Status))
			}
		}
	}
	return list, err
}

func subtract(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
}

// checkServed returns an error unless the replicas route each application of the workers to them.
func checkServed(replicas []*localcluster.Replica, workers ...*siteWorker) error {
	for _, r := range replicas {
		for _, w := range workers {
			for _, path := range subtract(w.contexts, wildflyContexts) {
				status, route, err := e2ekit.Get(r.Traffic, path+"/", "JSESSIONID=none."+w.route)
				if status != http.StatusOK || route != w.route {
					return fmt.Errorf("%s, %s of %s: status %d from %q, %v", r.Name, path, w.route, status, route, err)
				}
			}
		}
	}
	return nil
}

// checkHealthy returns an error unless every replica is ready and reports no problem at all.
func (c *siteCluster) checkHealthy() error {
	for i, r := range c.Replicas {
		s := c.Status(i)
		if !s.Cluster.Healthy || !s.Replica.Ready || len(s.Problems) > 0 {
			return fmt.Errorf("%s: healthy=%t, ready=%t: %s", r.Name, s.Cluster.Healthy, s.Replica.Ready, localcluster.Problems(s.Problems))
		}
	}
	return nil
}

// checkReported returns an error unless replica i reports a problem whose detail has all the words.
func (c *siteCluster) checkReported(i int, code string, words ...string) error {
	problems := c.Status(i).Problems
	matches := func(p admin.Problem) bool {
		return p.Code == code && !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(p.Detail, word) })
	}
	if !slices.ContainsFunc(problems, matches) {
		return fmt.Errorf("%s reports no %s with %q, but: %s", c.Replicas[i].Name, code, words, localcluster.Problems(problems))
	}
	return nil
}

// A condition is something that must hold after a heal.
type condition struct {
	name  string
	check func() error
}

// recoveryConditions returns what holds when the cluster has recovered with the given workers.
func (c *siteCluster) recoveryConditions(workers []*siteWorker) []condition {
	return []condition{
		{"the stored registrations equal the deployments", func() error { return c.checkStored(workers) }},
		{"every replica serves every application", func() error { return checkServed(c.Replicas, workers...) }},
		{"every status is healthy", c.checkHealthy},
	}
}

// observeHeal checks that each condition holds from maxRecovery after the heal until the end of
// healObservation. It does not return at the first success, because a late message can undo that.
func (c *siteCluster) observeHeal(healed time.Time, conditions ...condition) {
	c.t.Helper()
	lastErrors, holdsSince := make([]error, len(conditions)), make([]time.Duration, len(conditions))
	for range time.Tick(500 * time.Millisecond) {
		for i, x := range conditions {
			err := x.check()
			if err != nil {
				lastErrors[i], holdsSince[i] = err, 0
			} else if holdsSince[i] == 0 {
				holdsSince[i] = time.Since(healed).Round(100 * time.Millisecond)
			}
		}
		if time.Since(healed) > healObservation {
			break
		}
	}
	for i, x := range conditions {
		switch since := holdsSince[i]; {
		case since == 0:
			c.t.Errorf("want that %s; %s after the heal: %v", x.name, healObservation, lastErrors[i])
		case since > maxRecovery:
			c.t.Errorf("%s only from %s after the heal, want %s; before: %v", x.name, since, maxRecovery, lastErrors[i])
		default:
			c.t.Logf("figure: %s from %s after the heal; before: %v", x.name, since, lastErrors[i])
		}
	}
}
