package local

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/test/nameserver"
)

// workersHostName is the name of 127.0.0.1 in a run with a name server. The workers share it, so that
// two of them can still swap their addresses.
const workersHostName = "workers.jepsen-lite.test"

// listenForDNS starts a name server. Its port is fixed, so a random loopback address keeps
// simultaneous runs apart.
func listenForDNS() (*nameserver.Server, error) {
	return nameserver.Start(fmt.Sprintf("127.53.%d.%d", rand.IntN(256), 1+rand.IntN(254)))
}

func requireNameServer(Config) error {
	if err := checkMountNamespaces(); err != nil {
		return err
	}
	s, err := listenForDNS()
	if err != nil {
		return err
	}
	s.Close()
	return nil
}

// startNameServer starts the name server of a run. The caller must close it.
func (l *localRunner) startNameServer() error {
	s, err := listenForDNS()
	if err != nil {
		return err
	}
	if err := os.WriteFile(l.resolvConfPath(), s.ResolvConf(), 0o644); err != nil {
		s.Close()
		return err
	}
	s.Set(workersHostName, "127.0.0.1")
	l.nameServer = s
	return nil
}

func (l *localRunner) resolvConfPath() string { return filepath.Join(l.Dir, "resolv.conf") }

// useNameServer makes a replica use the run's name server, if there is one, from its next start.
func (l *localRunner) useNameServer(r *localcluster.Replica) {
	if l.nameServer == nil {
		return
	}
	earlierHook := r.Command
	r.Command = func(cmd *exec.Cmd) {
		if earlierHook != nil {
			earlierHook(cmd)
		}
		replaceResolvConf(cmd, l.resolvConfPath())
	}
}

// isKnownByName reports whether the replicas must resolve a name to reach a worker. An agent would
// resolve it too, with the host's name server, and the zone of a registered worker depends on its address.
func (l *localRunner) isKnownByName(spec feature.Worker) bool {
	return l.nameServer != nil && !spec.Agent && (spec.Static || spec.Zone == "")
}

// advertisedAddress returns the address by which the replicas know a worker.
func (w *worker) advertisedAddress() string {
	if w.isKnownByName {
		return net.JoinHostPort(workersHostName, strconv.Itoa(w.Address.Port))
	}
	return w.Address.String()
}
