//go:build check && linux

package platforms

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// The agent exits with its command's status. As a service, it registers its command, and unregisters
// and ends it when the service stops. The command is a standalone replica, the only Windows server at hand.
func TestWindowsAgent(t *testing.T) {
	quorate := windows(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	address := e2ekit.FreeAddress(t)
	_, port, _ := net.SplitHostPort(address)
	agent := fmt.Sprintf("agent --mcmp %s --name w1 --port %s --context / --load cpu --", c.Replicas[0].MCMP, port)
	if code, out := quorate.run(strings.Fields(agent + " cmd /c exit 7")...); code != 7 {
		t.Errorf("exit %d: %s", code, out)
	}

	sc := func(args ...string) { exec.Command(quorate.emulator, append([]string{"sc"}, args...)...).Run() }
	program := "Z:" + strings.ReplaceAll(quorate.binary, "/", `\`)
	sc("create", "shop", "binPath=", fmt.Sprintf("%s %s %[1]s serve --set replica.data_dir=Z:%[3]s --set admin.address=%s --set traffic.listeners=127.0.0.1:0 --set mcmp.listeners=127.0.0.1:0",
		program, agent, t.TempDir(), address))
	t.Cleanup(func() {
		sc("stop", "shop")
		sc("delete", "shop")
	})
	sc("start", "shop")
	c.AwaitWorkersUp("w1")
	sc("stop", "shop")
	e2ekit.WaitFor(t, e2ekit.Timeout, "the worker to unregister and end", func() error {
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			return errors.New("it still listens")
		} else if info := c.Info(0); strings.Contains(info, "Name: w1") {
			return errors.New(info)
		}
		return nil
	})
}
