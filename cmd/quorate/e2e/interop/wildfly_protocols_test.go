//go:build check || soak

package interop

import (
	"crypto/md5"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/testenv"
)

// A refusal is the setting and the value in the log line that explains why an operation failed.
type refusal struct{ setting, value string }

// WildFly's client library calls a stateful EJB, looks up JNDI names and exchanges a JMS message
// through replicas with different settings. An operation either succeeds, or the replica logs the
// setting that prevents it.
func TestCheckWildFlyProtocols(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel() // safe in parallel: mostly idle, and measures no timings
	const user, password = "client", "change-me-1"
	httpPort := appserver.FreePort(t)
	opened := []string{"shared.rules[0].path_prefix=/wildfly-services", "shared.rules[0].allow_clients=127.0.0.1"}
	global := append([]string{"traffic.path.encoded_slash=keep", "upstream.upgrade.protocols=websocket,jboss-remoting,activemq-remoting"}, opened...)
	cases := []struct {
		name, connector string
		set             []string
		refusals        map[string]refusal // by operation
	}{
		{"defaults", "http", nil, map[string]refusal{
			"EJB over HTTP":      {"shared.rules[].allow_clients", "/wildfly-services"},
			"JNDI over HTTP":     {"traffic.path.encoded_slash", ""},
			"EJB over Remoting":  {"upstream.upgrade.protocols", "jboss-remoting"},
			"JNDI over Remoting": {"upstream.upgrade.protocols", "jboss-remoting"},
			"JMS":                {"upstream.upgrade.protocols", "activemq-remoting"},
		}},
		{"opened", "http", opened, map[string]refusal{
			"JNDI over HTTP":     {"traffic.path.encoded_slash", ""},
			"EJB over Remoting":  {"upstream.upgrade.protocols", "jboss-remoting"},
			"JNDI over Remoting": {"upstream.upgrade.protocols", "jboss-remoting"},
			"JMS":                {"upstream.upgrade.protocols", "activemq-remoting"},
		}},
		{"global-settings", "http", global, nil},
		{"rules", "http", []string{
			"shared.rules[0].path_prefix=/wildfly-services", "shared.rules[0].encoded_slash=keep",
			"shared.rules[1].path=/", "shared.rules[1].upgrade_protocols=jboss-remoting,activemq-remoting",
		}, nil},
		{"ajp", "ajp", global, map[string]refusal{
			"EJB over Remoting":  {"upstream.upgrade.connectors", "wf"},
			"JNDI over Remoting": {"upstream.upgrade.connectors", "wf"},
			"JMS":                {"upstream.upgrade.connectors", "wf"},
		}},
		{"ajp-with-upgrade-connector", "ajp", append(slices.Clone(global), "upstream.upgrade.connectors.wf=http://127.0.0.1:"+httpPort), nil},
	}

	// One WildFly registers with the replica of every case, and has a connection factory for each.
	edits := [][2]string{appserver.AddAJPListener,
		appserver.InsertAfter(`entries="java:/jms/queue/DLQ"/>`, `<jms-queue name="orders" entries="java:jboss/exported/jms/orders"/>`)}
	var replicas []*e2ekit.Cluster
	proxies := ""
	for _, tc := range cases {
		c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: tc.set})
		c.StartAll()
		replicas = append(replicas, c)
		traffic, mcmp := c.Addresses()
		proxy, proxyBinding := appserver.OutboundBindings(tc.name+"-mcmp", mcmp)
		front, frontBinding := appserver.OutboundBindings(tc.name+"-traffic", traffic)
		proxies += fmt.Sprintf(`<proxy name=%q advertise="false" listener=%q proxies=%q status-interval="1"><simple-load-provider factor="100"/></proxy>`,
			tc.name, appserver.UndertowListeners[tc.connector], proxy)
		edits = append(edits, proxyBinding, frontBinding,
			appserver.InsertAfter(`socket-binding="http" endpoint="http-acceptor"/>`,
				fmt.Sprintf(`<http-connector name=%q socket-binding=%q endpoint="http-acceptor"/>`, tc.name, front)),
			appserver.InsertAfter(`entries="java:/ConnectionFactory" connectors="in-vm"/>`,
				fmt.Sprintf(`<connection-factory name=%q connectors=%[1]q entries="java:jboss/exported/jms/%[1]s" use-topology-for-load-balancing="false"/>`, tc.name)))
	}
	home := appserver.UnpackWildFly(t)
	appserver.ConfigureStandalone(t, home, "standalone-full.xml", httpPort,
		append(edits, appserver.InsertAfter(`<profile>`, `<subsystem xmlns="urn:jboss:domain:modcluster:6.0">`+proxies+`</subsystem>`))...)
	addApplicationUser(t, home, user, password)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
	library, bean, client := filepath.Join(home, "bin", "client", "jboss-client.jar"), t.TempDir(), t.TempDir()
	appserver.CompileJava(t, library, bean, "testdata/remote/Counter.java", "testdata/remote/CounterBean.java")
	appserver.CompileJava(t, library, client, "testdata/remote/Counter.java", "testdata/remote/RemoteClient.java")
	appserver.WriteWar(t, filepath.Join(home, "standalone", "deployments", "remote.jar"), bean)
	appserver.LaunchWildFly(t, home, "wf", nil, "-c", "standalone-full.xml")

	for i, tc := range cases {
		c := replicas[i]
		appserver.WaitUsable(c, "wf", "/", "/wildfly-services")
		t.Run(tc.name, func(t *testing.T) {
			overHTTP, overRemoting := "http://"+c.Replicas[0].Traffic+"/wildfly-services", "remote+http://"+c.Replicas[0].Traffic
			operations := [][2]string{
				{"EJB over HTTP", "ejb " + overHTTP},
				{"JNDI over HTTP", "jndi " + overHTTP},
				{"EJB over Remoting", "ejb " + overRemoting},
				{"JNDI over Remoting", "jndi " + overRemoting},
				// The lookup bypasses the replica, so that the result depends only on the messaging protocol.
				{"JMS", "jms http://127.0.0.1:" + httpPort + "/wildfly-services jms/" + tc.name},
			}
			args := []string{user, password}
			for _, op := range operations {
				args = append(args, op[1])
			}
			p := javatest.Start(t, client+":"+library, nil, "RemoteClient", args...)
			for _, op := range operations {
				result := strings.Join(p.Expect("result"), " ")
				t.Logf("%s: %s", op[0], result)
				want, refused := tc.refusals[op[0]]
				if refused == (result == "ok") {
					t.Errorf("%s: succeeded: %t, want %t", op[0], result == "ok", !refused)
				} else if refused {
					waitRefusalLogged(t, c, want)
				}
			}
		})
	}
}

// waitRefusalLogged waits until the first replica's process log explains a refusal.
func waitRefusalLogged(t *testing.T, c *e2ekit.Cluster, want refusal) {
	t.Helper()
	e2ekit.WaitFor(t, e2ekit.Timeout, fmt.Sprintf("a log line with %+v", want), func() error {
		lines := c.LogLines(0, "request restricted by a setting")
		for _, line := range lines {
			if value, _ := line["value"].(string); line["setting"] == want.setting && value == want.value {
				return nil
			}
		}
		return fmt.Errorf("got %v", lines)
	})
}

// addApplicationUser does the same as WildFly's add-user.sh, for a user in the group guest.
func addApplicationUser(t *testing.T, home, user, password string) {
	t.Helper()
	digest := md5.Sum([]byte(user + ":ApplicationRealm:" + password))
	for name, value := range map[string]string{"application-users.properties": fmt.Sprintf("%x", digest), "application-roles.properties": "guest"} {
		file := filepath.Join(home, "standalone", "configuration", name)
		appserver.Must(t, os.WriteFile(file, []byte(appserver.ReadText(t, file)+"\n"+user+"="+value+"\n"), 0o600))
	}
}
