//go:build check && linux

package agent

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/releasetest"
	"github.com/quorate/quorate/test/testenv"
)

func TestCheckSpringBootReleasesContainAHangingOne(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	boot := springBoot(t, "tomcat")
	s := releasetest.Server{HealthPath: boot.ready, Settings: strings.Fields(withCookie)}
	s.Start = func(c *e2ekit.Cluster, name, domain string, r releasetest.Release) func() {
		w := boot.worker(c, name, "--domain", domain)
		// By default, Spring Boot would wait 30 seconds for the hung requests when it stops.
		w.command = slices.Insert(slices.Clone(boot.command), 1, append(r.JavaOptions(), "-Dspring.lifecycle.timeout-per-shutdown-phase=2s")...)
		w.start()
		return func() { w.stop() }
	}
	t.Run("rolls", s.CheckRolls)
	t.Run("rollouts", s.CheckRollouts)
}
