//go:build check

package interop

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// The servers keep working while their HTTP check fails on all hosts. Each replica notices the failure
// and the recovery of one host before those of the other, which must not look like a switchover.
func TestCheckTCPKeepsConnectionsWhileAllChecksFail(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	servers := []string{"192.0.2.21", "192.0.2.22"}
	h := newTCPHosts(t, servers...)
	key := t.TempDir() + "/key" // of both the hosts and the user
	outputOf(t, "", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	h.Must(os.Mkdir("/run/sshd", 0o755))
	var isFailing atomic.Bool
	for _, address := range servers {
		conf := t.TempDir() + "/mosquitto.conf"
		h.WriteFile(conf, "listener 1883 "+address+"\nallow_anonymous true\nuser root\nlog_type subscribe\n")
		appserver.StartProcess(t, "Mosquitto at "+address, exec.Command("mosquitto", "-c", conf))
		appserver.StartProcess(t, "sshd at "+address, exec.Command("/usr/sbin/sshd", "-D", "-e", "-f", "/dev/null", "-h", key,
			"-o", "ListenAddress="+address, "-o", "AuthorizedKeysFile="+key+".pub", "-o", "StrictModes=no", "-o", "PidFile=none", "-o", "ForceCommand=cat"))
		serveHealthCheck(t, address+":8000", &isFailing)
		h.awaitListener(address + ":1883")
		h.awaitListener(address + ":22")
	}
	h.start(`traffic:
  listeners: ["0.0.0.0:8080", {address: "0.0.0.0:1883", balancer: mqtt}, {address: "0.0.0.0:2222", balancer: ssh}]
shared:
  workers:
    - {name: mqtt-1, url: "tcp://192.0.2.21:1883", balancer: mqtt}
    - {name: mqtt-2, url: "tcp://192.0.2.22:1883", balancer: mqtt}
    - {name: ssh-1, url: "tcp://192.0.2.21:22", balancer: ssh}
    - {name: ssh-2, url: "tcp://192.0.2.22:22", balancer: ssh}
  applications:
    - {context: "/tcp:mqtt", health_check: {path: /ready, port: 8000}}
    - {context: "/tcp:ssh", health_check: {path: /ready, port: 8000}}
`)
	h.AwaitWorkersUp("mqtt-1", "mqtt-2", "ssh-1", "ssh-2")
	var sessions []*lineClient
	var subscribers []*appserver.Process
	connect := func(replica string) {
		session := startLineClient(t, "ssh", "-F", "/dev/null", "-T", "-p", "2222", "-i", key, "-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none",
			"-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", replica)
		_, err := session.exchange("hello")
		h.Must(err)
		sessions = append(sessions, session)
		subscriber := appserver.StartProcess(t, "subscriber", exec.Command("stdbuf", "-oL", "mosquitto_sub", "-d", "-h", replica, "-t", "plant/1"))
		testenv.EventuallyWithin(t, e2ekit.Timeout, "the subscription", func() bool { return strings.Contains(appserver.ReadText(t, subscriber.LogFile), "SUBACK") })
		subscribers = append(subscribers, subscriber)
	}
	for _, replica := range h.IPs {
		for range servers {
			connect(replica)
		}
	}

	isFailing.Store(true)
	duration := testenv.IfShort(30*time.Second, time.Minute)
	time.Sleep(duration)
	h.awaitStatus(3, "/tcp:mqtt", "/tcp:ssh")
	for _, replica := range h.IPs {
		connect(replica)
	}
	isFailing.Store(false)
	h.awaitNoProblems()

	for i, session := range sessions {
		if reply, err := session.exchange("still there"); reply != "still there" {
			t.Errorf("SSH session %d: %q, %v", i, reply, err)
		}
	}
	for i, subscriber := range subscribers {
		// A subscriber reconnects by itself.
		if out := appserver.ReadText(t, subscriber.LogFile); subscriber.HasExited() || strings.Count(out, "sending CONNECT") != 1 {
			t.Errorf("subscriber %d has lost its connection", i)
		}
	}
	ended := h.loggedStatuses()
	if len(ended) > 0 {
		t.Errorf("connections have ended with the statuses %v", ended)
	}
	h.Add(fmt.Sprint("checks failing for ", duration), "%d SSH and %d MQTT connections, %d ended", len(sessions), len(subscribers), ended[http.StatusOK])
}

// serveHealthCheck responds to all requests with 200, or with 503 while isFailing is set.
func serveHealthCheck(t *testing.T, address string, isFailing *atomic.Bool) {
	listener, err := net.Listen("tcp", address)
	appserver.Must(t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if isFailing.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}
