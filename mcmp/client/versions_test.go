package client

import (
	"strings"
	"testing"
)

func TestParallelVersions(t *testing.T) {
	const info = "Node: [1],Name: w1,Balancer: mycluster\nVhost: [1:1:1], Alias: localhost\nContext: [1:1:1], Context: /shop, Status: ENABLED\n"
	b := startBalancer(t, nil, func(request string) string {
		if strings.HasPrefix(request, "INFO") {
			return bodyReply(info)
		}
		return okReply
	})
	ctx := t.Context()
	w := newWorker(t, func(c *Config) { c.Hosts[0].Contexts = []Context{{Path: "/shop##1"}} }, b)
	expect := func(err error, want string) {
		t.Helper()
		var commands []string
		for _, request := range b.take() {
			if strings.Contains(request, "%23") {
				t.Errorf("%s has a version", request)
			}
			commands = append(commands, strings.Fields(request)[0])
		}
		got := strings.Join(commands, " ")
		if err != nil || got != want {
			t.Errorf("sent %q with error %v, want %q", got, err, want)
		}
	}

	expect(w.Cycle(ctx), "INFO CONFIG STATUS")
	expect(w.Deploy(ctx, "", "/shop##2"), "ENABLE-APP")
	expect(w.DeployFailed(ctx, "", "/shop##3"), "")
	w.Refresh()
	expect(w.Cycle(ctx), "INFO CONFIG STOP-APP STATUS")
	_, err := w.StopContext(ctx, "", "/shop##1")
	expect(err, "")
	expect(w.Undeploy(ctx, "", "/shop##1"), "")
	expect(w.Undeploy(ctx, "", "/shop##3"), "REMOVE-APP")
	expect(w.Undeploy(ctx, "", "/shop##2"), "DISABLE-APP STOP-APP REMOVE-APP")

	expect(w.Deploy(ctx, "", "/shop##4"), "ENABLE-APP")
	expect(w.Deploy(ctx, "", "/shop##5"), "ENABLE-APP")
	expect(w.Shutdown(ctx), "REMOVE-APP")
}
