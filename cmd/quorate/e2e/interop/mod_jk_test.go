//go:build check

package interop

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

// Two Tomcats are migrated from mod_jk. quorate starts with the configuration that migrate
// generates from workers.properties and httpd.conf, and sessions stay sticky.
func TestCheckFromModJK(t *testing.T) {
	t.Parallel()
	classes, dir, users := appserver.BuildTomcat(t), t.TempDir(), e2ekit.FreeAddress(t)
	_, port, err := net.SplitHostPort(users)
	if err != nil {
		t.Fatal(err)
	}
	properties := "worker.list=lb\nworker.lb.type=lb\nworker.lb.balance_workers=node1,node2\n"
	for _, route := range []string{"node1", "node2"} {
		// The Tomcats are unaware of quorate: nothing listens on their MCMP address.
		w := appserver.StartTomcat(t, classes, route, []string{e2ekit.FreeAddress(t)}, "-Dprotocol=AJP/1.3")
		properties += fmt.Sprintf("worker.%s.type=ajp13\nworker.%[1]s.host=127.0.0.1\nworker.%[1]s.port=%s\n", route, w.Port)
	}
	conf := "ServerRoot /etc/httpd\nListen 127.0.0.1:" + port + "\nLoadModule jk_module modules/mod_jk.so\nJkWorkersFile conf/workers.properties\nJkMount /shop|/* lb\n"
	for name, text := range map[string]string{"httpd.conf": conf, "workers.properties": properties} {
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, "conf"), 0o700), os.WriteFile(filepath.Join(dir, "conf", name), []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(dir, "quorate.yaml")
	if err := os.WriteFile(file, []byte(e2ekit.Run(t, "migrate", "--secrets", dir, dir)), 0o600); err != nil {
		t.Fatal(err)
	}

	replica := &localcluster.Replica{Admin: e2ekit.FreeAddress(t)}
	p := e2ekit.StartServer(t, dir+"/log", "serve", "--config", file, "--set", "replica.name=lb1", "--set", "replica.data_dir="+dir+"/data",
		"--set", "admin.address="+replica.Admin, "--set", "mcmp.listeners="+e2ekit.FreeAddress(t), "--set", "log.output=stderr")
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	err = p.Await(ctx, "workers", func() error {
		workers, err := replica.Workers(ctx)
		if err != nil {
			return err
		}
		up := 0
		for _, w := range workers {
			if w.Status == "up" {
				up++
			}
		}
		if up != 2 {
			return fmt.Errorf("%d workers are up", up)
		}
		return nil
	})
	if err != nil {
		text, _ := os.ReadFile(file)
		t.Fatalf("%v\n%s\n%s", err, p.Said(5), text)
	}
	seen := map[string]bool{}
	for range 10 {
		said := appserver.CheckStickySession(t, []string{users}, "/shop/session", 5)
		for _, route := range []string{"node1", "node2"} {
			seen[route] = seen[route] || strings.Contains(said, route)
		}
	}
	if len(seen) != 2 || !seen["node1"] || !seen["node2"] {
		t.Errorf("sessions were at %v, want both Tomcats", seen)
	}
}
