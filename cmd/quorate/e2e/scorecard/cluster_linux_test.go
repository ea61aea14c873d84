//go:build check

package scorecard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/test/sitetest"
)

// statusPollInterval is the time between two runs of `quorate status`. The shortest outage lasts a little
// longer than restartDelay.
const statusPollInterval = time.Second

// A cluster is the replicas of one column.
type cluster struct {
	*sitetest.Cluster
	*column
	version version
}

// addCluster adds the column of a version, and starts its replicas without waiting for them.
func (s *shop) addCluster(v version) {
	c := &cluster{
		Cluster: sitetest.NewCluster(s.t, s.network, s.layout, slices.Concat(s.applicationSettings(), s.settings)...),
		column:  &column{name: v.Column},
		version: v,
	}
	c.Program = v.Binary
	if s.event.isUpgrade {
		c.Program = v.Predecessor
	}
	if s.configureCluster != nil {
		s.configureCluster(c)
	}
	for i := range replicaCount {
		c.StartReplica(i)
		c.addresses = append(c.addresses, s.trafficAddress(c.Hosts[i]))
	}
	s.clusters = append(s.clusters, c)
	s.columns = append(s.columns, c.column)
}

// candidate returns the cluster that is being judged.
func (s *shop) candidate() *cluster { return s.clusters[0] }

// proxyList returns the MCMP addresses of all clusters. The clusters alternate, so that none has all its
// replicas at the end. Tomcat's client keeps the addresses in a hash set, and goes through them in its order.
func (s *shop) proxyList() (addresses []string) {
	for i := range s.listedReplicas {
		for k := range s.clusters {
			c := s.clusters[(i+k)%len(s.clusters)]
			addresses = append(addresses, c.Replicas[i].MCMP)
		}
	}
	return addresses
}

// checkHealthy returns an error if a running replica reports any problem.
func (c *cluster) checkHealthy() error {
	for i := range replicaCount {
		if problems := c.Status(i).Problems; len(problems) > 0 {
			return errors.New(localcluster.Problems(problems))
		}
	}
	return nil
}

// runCommand runs the CLI, and records any exit code but 0 as a failed request.
func (c *cluster) runCommand(args ...string) {
	began := time.Now()
	code, stdout, stderr, err := c.Replicas[0].Run(args...)
	if err == nil && code != 0 {
		err = fmt.Errorf("exit code %d: %s", code, cmp.Or(stderr, stdout))
	}
	c.recordAction("quorate "+strings.Join(args, " "), began, err)
}

// runCommand runs a command in each cluster.
func (s *shop) runCommand(args ...string) {
	s.inEachCluster(func(c *cluster) error {
		c.runCommand(args...)
		return nil
	})
}

// watchStatus runs `quorate status` in each cluster, if the event expects something of it. The returned
// function ends that, and reports for each column whether the exit codes have differed from it.
func (s *shop) watchStatus() (stop func() (isWrong map[string]bool)) {
	if s.event.expectedStatus == anyStatus {
		return func() map[string]bool { return nil }
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	reports := make([]string, len(s.clusters)) // the last output with a problem
	var watching sync.WaitGroup
	for i, c := range s.clusters {
		watching.Go(func() {
			for range syncutil.Every(ctx, statusPollInterval) {
				code, stdout, stderr, err := c.Replicas[0].Run("status")
				if err != nil || code != 0 {
					reports[i] = fmt.Sprintf("exit code %d, %v: %s%s", code, err, stdout, stderr)
				}
			}
		})
	}
	s.t.Cleanup(watching.Wait)
	return func() map[string]bool {
		cancel()
		watching.Wait()
		isWrong := map[string]bool{}
		for i, c := range s.clusters {
			hasProblem := reports[i] != ""
			isWrong[c.name] = hasProblem != (s.event.expectedStatus == someProblem)
			if isWrong[c.name] {
				s.t.Logf("the status of %s: %s", c.name, cmp.Or(reports[i], "always healthy"))
			}
		}
		return isWrong
	}
}
