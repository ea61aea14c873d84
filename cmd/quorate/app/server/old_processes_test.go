package server

import (
	"context"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

func TestStopSkipsOnlyTCPConnectionsThatItCannotReset(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("web", "localhost")
		database := f.registration("db")
		database.Config = &fsm.NodeConfig{Type: fsm.TypeTCP, Balancer: "db", Host: "127.0.0.1", Port: database.Config.Port, Smax: -1, KeepsBalancer: true}
		f.commit(fsm.FromOperator, database)
		tcp, http := []route.Use{{Route: "db", Requests: 1}}, []route.Use{{Route: "web", Requests: 1}}

		wantEqual(t, "0.9.0 while another replica serves", f.mustAwait(handover.OldProcess{InFlight: tcp}), true)
		f.old.ResetTCP()
		wantEqual(t, "0.9.0 with a TCP connection", f.mustAwait(handover.OldProcess{InFlight: tcp}), false)
		wantEqual(t, "0.9.0 with a request", f.mustAwait(handover.OldProcess{InFlight: append(tcp, http...)}), true)
		wantEqual(t, "a later release", f.mustAwait(handover.OldProcess{InFlight: tcp, Clients: new(proxy.Clients)}), true)
	})
}

func TestSuccessorReloadsOnlyIfTheFileHasChanged(t *testing.T) {
	f := newFixture(t)
	r := newReloader(f.Server, f.options.Reload)
	defer r.close()
	must(t, f.open())
	must(t, r.catchUp())
	f.wantLogged("configuration reloaded", 0)

	r.load = func() (*config.Config, error) {
		conf, err := f.options.Reload()
		conf.Log.Level = "debug"
		return conf, err
	}
	must(t, r.catchUp())
	wantEqual(t, "log.level", r.running.Log.Level, "debug")

	r.load = func() (*config.Config, error) { return nil, context.DeadlineExceeded }
	wantError(t, r.catchUp(), "deadline")
}
