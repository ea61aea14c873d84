//go:build check

package sites

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
)

// Six replicas join zone by zone. The zones then fail in turn, first by a partition and then by a
// crash, and the others must still commit changes, as the status has predicted.
func TestCheckSitesQuorumSurvivesEachZone(t *testing.T) {
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t)
		return
	}
	const anyZone = "Any one zone can fail without losing the quorum."
	dc1, dc2, dc3 := sitenet.DC1, sitenet.DC2, sitenet.DC3
	n := sitenet.New(t, sitenet.RoundTrip, dc1, dc2, dc3)
	c := n.NewCluster([]sitenet.Site{dc1, dc1, dc2, dc2, dc3, dc3}, n.ZonesSetting())
	for i := range 4 {
		c.StartReplica(i)
		if i >= 2 {
			c.AwaitHealthy(0, i)
		}
	}
	awaitZoneSummary(t, c.Replicas[:4], "Losing dc1 loses the quorum.")
	began := time.Now()
	c.StartReplica(4)
	c.StartReplica(5)
	awaitZoneSummary(t, c.Replicas, anyZone)
	t.Logf("figure: the voters are spread %.1f s after the third zone has started", time.Since(began).Seconds())

	limit := 100
	for _, failure := range []string{"partition", "crash"} {
		for _, site := range []sitenet.Site{dc1, dc2, dc3} {
			failed := c.ReplicasIn(site)
			others := slices.DeleteFunc(slices.Clone(c.Replicas), func(r *localcluster.Replica) bool { return slices.Contains(failed, r) })
			moveLeaderTo(t, c, site)
			began := time.Now()
			if failure == "partition" {
				n.Isolate(site)
			} else if err := errors.Join(failed[0].Kill(), failed[1].Kill()); err != nil {
				t.Fatal(err)
			}
			limit++
			awaitCommit(t, others[0], limit)
			t.Logf("figure: a change is committed %.1f s after the %s of %s, which had the leader", time.Since(began).Seconds(), failure, site.Name)
			remaining := slices.DeleteFunc([]string{dc1.Name, dc2.Name, dc3.Name}, func(name string) bool { return name == site.Name })
			awaitZoneSummary(t, others, "Losing "+strings.Join(remaining, " or ")+" loses the quorum.")

			n.Heal()
			for i, r := range c.Replicas {
				if !r.Running() {
					c.StartReplica(i)
				}
			}
			c.AwaitHealthy(0, 1, 2, 3, 4, 5)
			awaitZoneSummary(t, c.Replicas, anyZone)
		}
	}
}

func awaitZoneSummary(t *testing.T, replicas []*localcluster.Replica, want string) {
	t.Helper()
	for _, r := range replicas {
		e2ekit.WaitFor(t, sitetest.MaxRecovery, r.Name+" to report: "+want, func() error {
			s, err := r.Status(t.Context())
			if err == nil && (s.Zones == nil || s.Zones.Summary != want) {
				err = fmt.Errorf("the zones are %+v", s.Zones)
			}
			return err
		})
	}
}

// moveLeaderTo makes the voter of a site the leader, so that the loss of the site needs an election.
func moveLeaderTo(t *testing.T, c *sitenet.Cluster, site sitenet.Site) {
	t.Helper()
	e2ekit.WaitFor(t, sitetest.MaxRecovery, "a leader in "+site.Name, func() error {
		for _, r := range c.Status(0).Replicas {
			if r.Voter && r.Zone == site.Name {
				if code, _, stderr := c.RunCLI(0, "replicas", "transfer", r.Name); code != 0 {
					return errors.New(stderr)
				}
				return nil
			}
		}
		return errors.New("the site has no voter")
	})
}

// awaitCommit changes a shared setting through r, which needs a quorum.
func awaitCommit(t *testing.T, r *localcluster.Replica, value int) {
	t.Helper()
	change := api.SettingsRequest{Configuration: fmt.Appendf(nil, "shared: {limits: {workers: %d}}", value)}
	e2ekit.WaitFor(t, sitetest.MaxRecovery, "a change through "+r.Name, func() error {
		_, _, err := api.ChangeSettings.Call(t.Context(), r, change)
		return err
	})
}
