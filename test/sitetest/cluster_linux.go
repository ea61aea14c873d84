//go:build check

package sitetest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/sitenet"
)

const (
	// MinorityReplica is the index of the only replica in MinoritySite.
	MinorityReplica = 2

	// MaxRecovery allows a worker to time out twice on a replica that was silent, and then to take
	// two status intervals to register again.
	MaxRecovery = 60 * time.Second
	// healObservation outlasts the retransmission of messages that timed out during a cut, and the
	// time for which a replica with a quorum keeps a provisional worker.
	healObservation = 90 * time.Second
)

var (
	MajoritySite = sitenet.DC1
	MinoritySite = sitenet.DC2
)

// A Cluster is a cluster that spans several sites, with the default timers.
type Cluster struct {
	*sitenet.Cluster
	T       *testing.T
	Network *sitenet.Network
}

// NewCluster prepares a replica in each site of the layout, with additional settings.
func NewCluster(t *testing.T, n *sitenet.Network, layout []sitenet.Site, set ...string) *Cluster {
	return &Cluster{n.NewCluster(layout, set...), t, n}
}

// StartCluster starts two replicas in MajoritySite and one in MinoritySite, without zones.
func StartCluster(t *testing.T) *Cluster {
	t.Helper()
	n := sitenet.New(t, sitenet.RoundTrip, MajoritySite, MinoritySite)
	c := NewCluster(t, n, []sitenet.Site{MajoritySite, MajoritySite, MinoritySite})
	c.StartAll()
	return c
}

// CutSites starts a partition, and waits until only the majority has a leader.
func (c *Cluster) CutSites() {
	c.T.Helper()
	c.Network.Isolate(MinoritySite)
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "a leader only in the majority", func() error {
		if c.Status(MinorityReplica).Cluster.Leader != "" {
			return errors.New("the minority has a leader")
		}
		leader, err := c.LeaderOf(c.T.Context(), c.ReplicasIn(MajoritySite)...)
		if leader == c.Replicas[MinorityReplica] {
			return errors.New("the majority follows the minority")
		}
		return err
	})
}

// CheckStored returns an error unless each replica has stored exactly the given workers, with their
// addresses and their contexts enabled.
func (c *Cluster) CheckStored(workers []*Worker) error {
	var want []string
	for _, w := range workers {
		want = append(want, w.Route+" at "+w.Host.Address)
		for _, path := range w.Contexts {
			want = append(want, w.Route+" "+path+" ENABLED")
		}
	}
	for _, r := range c.Replicas {
		stored, err := listStored(r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
		missing, extra := Subtract(want, stored), Subtract(stored, want)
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

func Subtract(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
}

// CheckServed returns an error unless the replicas route each application of the workers to them.
func CheckServed(replicas []*localcluster.Replica, workers ...*Worker) error {
	for _, r := range replicas {
		for _, w := range workers {
			for _, path := range Subtract(w.Contexts, wildflyContexts) {
				status, route, err := e2ekit.Get(r.Traffic, path+"/", "JSESSIONID=none."+w.Route)
				if status != http.StatusOK || route != w.Route {
					return fmt.Errorf("%s, %s of %s: status %d from %q, %v", r.Name, path, w.Route, status, route, err)
				}
			}
		}
	}
	return nil
}

// CheckHealthy returns an error unless every replica is ready and reports no problem at all.
func (c *Cluster) CheckHealthy() error {
	for i, r := range c.Replicas {
		s := c.Status(i)
		if !s.Cluster.Healthy || !s.Replica.Ready || len(s.Problems) > 0 {
			return fmt.Errorf("%s: healthy=%t, ready=%t: %s", r.Name, s.Cluster.Healthy, s.Replica.Ready, localcluster.Problems(s.Problems))
		}
	}
	return nil
}

// CheckReported returns an error unless replica i reports a problem whose detail has all the words.
func (c *Cluster) CheckReported(i int, code string, words ...string) error {
	problems := c.Status(i).Problems
	matches := func(p api.Problem) bool {
		return p.Code == code && !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(p.Detail, word) })
	}
	if !slices.ContainsFunc(problems, matches) {
		return fmt.Errorf("%s reports no %s with %q, but: %s", c.Replicas[i].Name, code, words, localcluster.Problems(problems))
	}
	return nil
}

// A Condition is something that must hold after a heal.
type Condition struct {
	Name  string
	Check func() error
}

// RecoveryConditions returns what holds when the cluster has recovered with the given workers.
func (c *Cluster) RecoveryConditions(workers []*Worker) []Condition {
	return []Condition{
		{"the stored registrations equal the deployments", func() error { return c.CheckStored(workers) }},
		{"every replica serves every application", func() error { return CheckServed(c.Replicas, workers...) }},
		{"every status is healthy", c.CheckHealthy},
	}
}

// ObserveHeal checks that each condition holds from MaxRecovery after the heal until the end of
// healObservation. It does not return at the first success, because a late message can undo that.
func (c *Cluster) ObserveHeal(healed time.Time, conditions ...Condition) {
	c.T.Helper()
	lastErrors, holdsSince := make([]error, len(conditions)), make([]time.Duration, len(conditions))
	for range time.Tick(500 * time.Millisecond) {
		for i, x := range conditions {
			err := x.Check()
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
			c.T.Errorf("want that %s; %s after the heal: %v", x.Name, healObservation, lastErrors[i])
		case since > MaxRecovery:
			c.T.Errorf("%s only from %s after the heal, want %s; before: %v", x.Name, since, MaxRecovery, lastErrors[i])
		default:
			c.T.Logf("figure: %s from %s after the heal; before: %v", x.Name, since, lastErrors[i])
		}
	}
}
