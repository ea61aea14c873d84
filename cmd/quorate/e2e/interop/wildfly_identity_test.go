//go:build check

package interop

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

// A WildFly whose listener has refused connections is served again after it has set a session ID with
// its route. It sends no second STATUS during the test.
//
// Its MCMP connections come from an address that it has not registered. Otherwise they would show that it
// has kept running, and that proof could come first.
func TestCheckWildFlyProvesItsIdentity(t *testing.T) {
	t.Parallel() // safe in parallel: mostly idle, and measures no timings
	cases := []struct{ name, listener, protocol string }{
		{"ajp", "ajp", ""},
		{"http", "default", ""},
		{"https", "https", ""},
		{"h2c", "default", "h2"},
		{"h2", "https", "h2"},
	}

	// One WildFly registers with the replica of every case.
	edits := [][2]string{appserver.AddAJPListener,
		appserver.InsertAfter(`<interfaces>`, `<interface name="other"><loopback-address value="127.0.0.2"/></interface>`)}
	var replicas []*e2ekit.Cluster
	proxies := ""
	for _, tc := range cases {
		set := []string{"upstream.tls.verify=none", "shared.wait_worker=2m",
			"shared.applications[0].context=/shop", "shared.applications[0].health_check.path=/shop/session"}
		if tc.protocol != "" {
			set = append(set, "shared.applications[0].protocol="+tc.protocol)
		}
		c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: set})
		c.StartAll()
		replicas = append(replicas, c)
		_, mcmp := c.Addresses()
		proxy, binding := appserver.OutboundBindings(tc.name+"-mcmp", mcmp)
		proxies += fmt.Sprintf(`<proxy name=%q advertise="false" listener=%q proxies=%q status-interval="3600"><simple-load-provider factor="100"/></proxy>`,
			tc.name, tc.listener, proxy)
		edits = append(edits, binding,
			[2]string{fmt.Sprintf(`<outbound-socket-binding name=%q`, proxy), fmt.Sprintf(`<outbound-socket-binding name=%q source-interface="other"`, proxy)})
	}
	home := appserver.UnpackWildFly(t)
	appserver.ConfigureStandalone(t, home, "standalone.xml", appserver.FreePort(t),
		append(edits, appserver.InsertAfter(`<profile>`, `<subsystem xmlns="urn:jboss:domain:modcluster:6.0">`+proxies+`</subsystem>`))...)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
	wildfly := appserver.LaunchWildFly(t, home, "wf", nil)
	wildfly.Ports = appserver.WildFlyPorts{"management.http": appserver.ConfiguredPort(t, home, "standalone.xml", "management-http")}
	enableListeners := func(isEnabled bool) {
		var commands []string
		for _, listener := range []string{"ajp-listener=ajp", "http-listener=default", "https-listener=https"} {
			commands = append(commands, fmt.Sprintf("/subsystem=undertow/server=default-server/%s:write-attribute(name=enabled,value=%t)", listener, isEnabled))
		}
		wildfly.RunCLI(commands...)
	}
	for _, c := range replicas {
		appserver.WaitUsable(c, "wf", "/shop")
		if lines := c.LogLines(0, "worker registered"); !strings.Contains(fmt.Sprint(lines), "127.0.0.2") {
			t.Fatalf("WildFly has not used the other address: %v", lines)
		}
	}

	enableListeners(false)
	for i, c := range replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, cases[i].name+": the loss of the worker", func() error {
			if w := c.WorkerAt(0, "wf"); w.Status == "up" {
				return fmt.Errorf("it is %s", w.Status)
			}
			return nil
		})
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	for i, c := range replicas {
		clients.Go(func() {
			response, err := http.Get("http://" + c.Replicas[0].Traffic + "/shop/") // it waits for the worker
			if err != nil {
				t.Errorf("%s: %v", cases[i].name, err)
				return
			}
			response.Body.Close()
			if response.StatusCode != http.StatusOK {
				t.Errorf("%s: status %d", cases[i].name, response.StatusCode)
			}
		})
	}
	enableListeners(true)
	for i, c := range replicas { // the response can precede the line in the log
		e2ekit.WaitFor(t, e2ekit.Timeout, cases[i].name+": the proof by a session ID", func() error {
			if len(c.LogLines(0, "worker identified by a session ID")) == 0 {
				return errors.New("it is not in the log")
			}
			return nil
		})
	}
}
