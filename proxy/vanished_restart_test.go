package proxy

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestRestartedReplicaReportsUndeploymentsAlike(t *testing.T) {
	newProxy := func() *Proxy {
		p, err := New(Config{})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	// Like the status, this omits the applications that a worker still has.
	vanished := func(p *Proxy) []appid.ID {
		state, list := p.Table().State(), p.Undeployed()
		for _, n := range state.Nodes() {
			list = slices.DeleteFunc(list, func(id appid.ID) bool { return slices.Contains(appid.On(state, n), id) })
		}
		return slices.SortedFunc(slices.Values(list), appid.ID.Compare)
	}
	rapid.Check(t, func(rt *rapid.T) {
		r := &rig{t: t, Proxy: newProxy(), state: fsm.New(), clock: time.Now().UnixMilli()}
		r.raiseSchema()
		for range rapid.IntRange(5, 30).Draw(rt, "steps") {
			port := rapid.IntRange(1, 3).Draw(rt, "worker")
			id := appid.Parse(rapid.SampledFrom([]string{"a.example/", "a.example/shop", "b.example/shop"}).Draw(rt, "application"))
			c := fsm.Command{Route: fsm.JVMRoute(fmt.Sprint("w", port)), Aliases: []string{id.Host}, Contexts: []fsm.Path{id.Path}}
			c.Op = rapid.SampledFrom([]fsm.Op{fsm.OpEnable, fsm.OpRemove, fsm.OpExpire, fsm.OpForget}).Draw(rt, "operation")
			switch c.Op {
			case fsm.OpEnable:
				r.apply(fsm.Command{Op: fsm.OpConfig, Route: c.Route, Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: port}})
				r.stats.forApplication(id).meter.Add(outcome.Served, 0, nil)
			case fsm.OpRemove:
				c.Whole = rapid.Bool().Draw(rt, "whole")
			case fsm.OpForget:
				c = fsm.Command{Op: fsm.OpForget, Origin: fsm.FromOperator, By: "ops", Context: id.Path, Alias: id.Host}
			}
			r.apply(c)
			r.undeployed.sweep(time.Now(), r.state)
		}
		var snapshot bytes.Buffer
		if err := r.state.WriteSnapshot(&snapshot); err != nil {
			rt.Fatal(err)
		}
		state, err := fsm.ReadSnapshot(&snapshot)
		if err != nil {
			rt.Fatal(err)
		}
		restarted := newProxy()
		restarted.Reset(1, state)
		if got, want := slices.SortedFunc(slices.Values(restarted.Undeployed()), appid.ID.Compare), vanished(r.Proxy); !slices.Equal(got, want) {
			rt.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestOutageThatAWorkerEndsByUndeployingIsAnUndeployment(t *testing.T) {
	r := startProxy(t, nil)
	r.raiseSchema()
	shop := appid.Parse("a.example/shop")
	config := fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 1}}
	send := func(op fsm.Op, path fsm.Path) {
		r.apply(fsm.Command{Op: op, Route: "w1", Aliases: []string{shop.Host}, Contexts: []fsm.Path{path}})
		r.undeployed.sweep(time.Now(), r.state)
	}
	r.apply(config)
	send(fsm.OpEnable, shop.Path)
	r.stats.forApplication(shop).meter.Add(outcome.Served, 0, nil)
	send(fsm.OpExpire, shop.Path)
	r.apply(config)
	send(fsm.OpEnable, "/other")
	if got := r.Undeployed(); len(got) > 0 {
		t.Errorf("during the outage, the undeployed applications are %v", got)
	}
	send(fsm.OpRemove, shop.Path)
	if got := r.Undeployed(); !slices.Equal(got, []appid.ID{shop}) {
		t.Errorf("the undeployed applications are %v, want %v", got, shop)
	}
}

func TestSnapshotDoesNotReviveARetiredApplication(t *testing.T) {
	r := startProxy(t, nil)
	r.raiseSchema()
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.outcomeOf("localhost", "/")
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
	r.undeployed.sweep(time.Now().Add(demandPeriod), r.state)
	r.Reset(100, r.state)
	if got := r.Undeployed(); len(got) > 0 {
		t.Errorf("the undeployed applications are %v", got)
	}
}
