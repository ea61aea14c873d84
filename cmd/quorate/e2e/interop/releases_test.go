//go:build check

package interop

import (
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/releasetest"
	"github.com/quorate/quorate/test/testenv"
)

func TestCheckTomcatReleasesContainAHangingOne(t *testing.T) {
	testenv.SkipIfShort(t)
	classes := appserver.BuildTomcat(t)
	s := releasetest.Server{HealthPath: "/shop/health", Start: func(c *e2ekit.Cluster, name, domain string, r releasetest.Release) func() {
		_, mcmp := c.Addresses()
		w := appserver.StartTomcatWith(c.T.(*testing.T), classes, name, "/shop", mcmp, append(r.JavaOptions(), "-Ddomain="+domain)...)
		return func() { c.Must(w.Stop()) }
	}}
	t.Run("rolls", s.CheckRolls)
	t.Run("rollouts", s.CheckRollouts)
}
