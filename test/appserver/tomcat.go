//go:build check || soak

package appserver

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/javatest"
)

// Tomcat is a Tomcat worker process; see Worker.java.
type Tomcat struct {
	*javatest.Program
	Route, Port string
}

// StatusPeriod is the interval between a Tomcat's STATUS messages.
const StatusPeriod = time.Second

// BuildTomcat builds testdata/tomcat and returns its class path. The changes are pairs of old and new text.
func BuildTomcat(t *testing.T, changes ...string) string {
	return javatest.Build(t, filepath.Join(sourceDir, "tomcat"), changes...)
}

// StartTomcat starts a Tomcat that registers over MCMP. The mcmp argument is either a list of proxy
// addresses or a single KEY@GROUP:PORT for multicast discovery. The options are passed to the JVM.
func StartTomcat(t *testing.T, classes, route string, mcmp []string, options ...string) *Tomcat {
	t.Helper()
	return StartTomcatWith(t, classes, route, "/shop,/api", mcmp, options...)
}

// StartTomcatWith is like StartTomcat, but deploys the given comma-separated contexts.
func StartTomcatWith(t *testing.T, classes, route, contexts string, mcmp []string, options ...string) *Tomcat {
	t.Helper()
	w := &Tomcat{Program: javatest.Start(t, classes, options, "quorate.Worker",
		route, strconv.Itoa(int(StatusPeriod.Milliseconds())), strings.Join(mcmp, ","), contexts), Route: route}
	t.Cleanup(w.Kill) // a graceful stop would contact replicas that may have exited
	w.Port = w.Expect("listening")[0]
	return w
}
