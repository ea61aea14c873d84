package proxy_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// lastingKinds lists the replicated records that are meant to outlive their subject. Host names, outages
// and operators' holds do too, but only until an operator ends them, which the test does.
var lastingKinds = map[string]string{
	"Purges":      "caches compare their entries with the latest fsm.MaxRecentPurges purges",
	"Barred":      "a removed replica must never rejoin",
	"LiveVersion": "a worker of another version can start at any time; their number is limited",
}

// lastingFields lists the fields whose memory is meant to differ in an old replica.
var lastingFields = map[string]string{
	"State.purges":         "see lastingKinds",
	"PurgeLog.Recent":      "see lastingKinds",
	"State.barred":         "see lastingKinds",
	"State.liveVersions":   "see lastingKinds",
	"LiveVersion.Outdated": "see lastingKinds",
	"WorkerSet.Domains":    "see lastingKinds",
}

const generations = 40

func TestAgedReplicaEqualsNewOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		aged, fresh := newAgeingReplica(t), newAgeingReplica(t)
		for i := range generations {
			aged.createAndRetire(i)
		}
		time.Sleep(2 * time.Hour)
		synctest.Wait()
		for _, r := range []*ageingReplica{aged, fresh} {
			r.applyAt(time.Now().Add(24*time.Hour), fsm.Command{Op: fsm.OpTick})
		}

		for kind, name := range recordKinds(t) {
			isRetired := name == "LostDomain" // the upgrade converts these records
			if !aged.seenKinds[kind] && !isRetired {
				t.Errorf("createAndRetire must cover the record kind %s", name)
			}
			got, want := aged.countRecords()[kind], fresh.countRecords()[kind]
			if (got != want) != (lastingKinds[name] != "") {
				t.Errorf("%d records of the kind %s, and %d in a new cluster; see lastingKinds", got, name, want)
			}
		}
		agedSeries, freshSeries := proxy.GatherSeries(t, aged.Proxy), proxy.GatherSeries(t, fresh.Proxy)
		if len(agedSeries) != len(freshSeries) || !strings.Contains(fmt.Sprint(agedSeries), "balancer=permanent") {
			t.Errorf("series:\n%v\nof a new replica:\n%v", agedSeries, freshSeries)
		}
		if got, want := aged.status(), fresh.status(); got != want {
			t.Errorf("status:\n%s\nof a new replica:\n%s", got, want)
		}
		want := countHeap(fresh.Proxy)
		for field, got := range countHeap(aged.Proxy) {
			if got-want[field] >= generations/2 {
				t.Errorf("%s holds %d objects, and %d in a new replica", field, got, want[field])
			}
		}
	})
}

// createAndRetire takes every sort of object through its life, under names that never return.
func (r *ageingReplica) createAndRetire(generation int) {
	name := fmt.Sprint("preview-", generation)
	id := appid.ID{Host: name + ".example.com", Path: fsm.Path("/" + name)}
	blue, green := fsm.JVMRoute(name+"-blue"), fsm.JVMRoute(name+"-green")
	original, settings := *r.state.Settings(), *r.state.Settings()
	settings.Rules = []fsm.Rule{{PathPrefix: string(id.Path), BodyBytes: new(int64(1))}}
	settings.FloatingIPs = []string{fmt.Sprint("192.0.2.", generation+1)}
	settings.ACME.Hosts, settings.ACME.AcceptTerms = []string{id.Host}, true
	r.apply(fsm.Command{Op: fsm.OpSettings, Settings: &settings, ID: fsm.CommandID{1, byte(generation)}})
	r.apply(r.state.FloatingIPs()[0].AssignCommand(name), fsm.ACMERecord{Host: id.Host}.WriteCommand(""), fsm.BanReplica(name, name),
		fsm.AddToken(fsm.Token{Name: name, Role: "view", Expires: time.Now().Add(time.Minute).UnixMilli()}))
	r.apply(fsm.PurgeCommand(fsm.Purge{Prefix: "/"}))
	r.register(blue, name, id)
	r.register(green, name, id)

	roll := fsm.Roll{Path: id.Path, Run: 1}
	rollout := fsm.Rollout{Path: id.Path, Balancer: name, Domain: string(green), Plan: fsm.RolloutPlan{Steps: []int{100}}}
	r.apply(fsm.Command{Op: fsm.OpHold, Route: blue}, fsm.Command{Op: fsm.OpRelease, Route: blue},
		fsm.Command{Op: fsm.OpHold, Context: id.Path}, fsm.Command{Op: fsm.OpRelease, Context: id.Path},
		roll.StartCommand(0), roll.EndCommand(), rollout.Command(fsm.RolloutStart, fsm.Figures{}))
	for _, action := range []fsm.RolloutAction{fsm.RolloutPromote, fsm.RolloutRollBack, fsm.RolloutFinish} {
		r.apply(r.state.Rollout(id.Path).Command(action, fsm.Figures{}))
	}
	proxy.GatherSeries(r.t, r.Proxy)

	r.apply(fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: green, Whole: true}, fsm.Command{Op: fsm.OpExpire, Route: blue},
		fsm.Command{Op: fsm.OpForget, Context: id.Path}, fsm.Command{Op: fsm.OpSettings, Settings: &original})
	time.Sleep(time.Minute)
	r.apply(fsm.ForgetHosts(id.Host))
}

// An ageingReplica is a state with one permanent worker, and a proxy that follows it.
type ageingReplica struct {
	*proxy.Proxy
	t         *testing.T
	state     *fsm.State
	index     uint64
	seenKinds map[byte]bool
}

func newAgeingReplica(t *testing.T) *ageingReplica {
	p, err := proxy.New(proxy.Config{PerWorkerMetrics: true})
	if err != nil {
		t.Fatal(err)
	}
	go p.RunMaintenance(t.Context())
	r := &ageingReplica{Proxy: p, t: t, state: fsm.New(), seenKinds: map[byte]bool{}}
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("permanent", "permanent", appid.ID{Host: "shop.example.com", Path: "/shop"})
	return r
}

func (r *ageingReplica) register(route fsm.JVMRoute, balancer string, id appid.ID) {
	node := fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: int(r.index), Balancer: balancer, Domain: string(route), Sticky: true, Cookie: "JSESSIONID"}
	r.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: route, Config: &node},
		fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: route, Aliases: []string{id.Host}, Contexts: []fsm.Path{id.Path}},
		fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: route, Load: 100})
	r.CountFailedRequest(id, route)
}

func (r *ageingReplica) apply(commands ...fsm.Command) {
	for _, c := range commands {
		r.applyAt(time.Now(), c)
	}
}

func (r *ageingReplica) applyAt(at time.Time, c fsm.Command) {
	if c.Origin != fsm.FromWorker {
		c.Origin, c.By = fsm.FromOperator, "ops"
	}
	state, results, err := fsm.Apply(r.state, fsm.Entry{Schema: fsm.SchemaVersion, Time: at.UnixMilli(), Commands: []fsm.Command{c}})
	if err != nil || results[0].Code != fsm.OK {
		r.t.Fatalf("%s: %+v, %v", c.Op, results, err)
	}
	r.state, r.index = state, r.index+1
	r.Apply(r.index, state, results)
	for kind := range r.countRecords() {
		r.seenKinds[kind] = true
	}
}

// countRecords counts the records of a snapshot by kind.
func (r *ageingReplica) countRecords() map[byte]int {
	var snapshot bytes.Buffer
	if err := r.state.WriteSnapshot(&snapshot); err != nil {
		r.t.Fatal(err)
	}
	snapshot.Next(len("quorate state\n") + 2)
	counts := map[byte]int{}
	for {
		length, _ := binary.ReadUvarint(&snapshot)
		if length == 0 {
			return counts
		}
		counts[snapshot.Next(int(length))[0]]++
	}
}

// recordKinds reads the kinds from their declaration, so that the test cannot miss a new one.
func recordKinds(t *testing.T) map[byte]string {
	source, err := os.ReadFile("../fsm/hash.go")
	kinds := map[byte]string{}
	for _, m := range regexp.MustCompile(`kind(\w+) += '(.)'`).FindAllSubmatch(source, -1) {
		kinds[m[2][0]] = string(m[1])
	}
	if len(kinds) == 0 {
		t.Fatalf("found no record kinds: %v", err)
	}
	return kinds
}

func (r *ageingReplica) status() string {
	self := raftnode.Member{Name: "lb1", Self: true, Reachable: true, Report: raftnode.Report{Ready: true, Applications: r.ApplicationErrors()}}
	text, err := json.Marshal(clusterstatus.Build(&clusterstatus.Input{
		Now: time.Now(), Table: r.Table(), Members: []raftnode.Member{self},
		State: r.state, Config: new(config.Config), LatestConfig: new(config.Config),
		Raft: raftnode.Status{ClusterID: "ours", Leader: "lb1"}, Deployed: clusterstatus.CountDeployed(r.Table().Nodes(), nil),
	}))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

// countHeap counts the objects and elements that are reachable from root, by the field that holds them.
// Unlike the size of the heap, the result is exact, and names the cause of a leak.
func countHeap(root any) map[string]int {
	w := heapWalker{map[string]int{}, map[heapObject]bool{}}
	w.visit("root", reflect.ValueOf(root))
	return w.counts
}

type heapWalker struct {
	counts  map[string]int
	visited map[heapObject]bool
}

type heapObject struct {
	address unsafe.Pointer
	of      reflect.Type
}

func (w heapWalker) visit(field string, v reflect.Value) {
	if lastingFields[field] != "" {
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if object := (heapObject{v.UnsafePointer(), v.Type()}); !v.IsNil() && !w.visited[object] {
			w.visited[object] = true
			w.counts[field]++
			w.visit(field, v.Elem())
		}
	case reflect.Interface:
		w.visit(field, v.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		if v.Kind() != reflect.Array {
			w.counts[field] += v.Len()
		}
		for _, element := range v.Seq2() {
			w.visit(field, element)
		}
	case reflect.Struct:
		w.visitStruct(field, v)
	}
}

func (w heapWalker) visitStruct(field string, v reflect.Value) {
	switch t := v.Type(); {
	case t == reflect.TypeFor[sync.Map]():
		for _, value := range (*sync.Map)(v.Addr().UnsafePointer()).Range {
			w.counts[field]++
			w.visit(field, reflect.ValueOf(value))
		}
	case strings.HasPrefix(t.String(), "atomic.Pointer["):
		w.visit(field, reflect.NewAt(t, v.Addr().UnsafePointer()).MethodByName("Load").Call(nil)[0])
	case strings.HasPrefix(t.PkgPath(), "github.com/quorate/") || t.Name() == "":
		for i := range t.NumField() {
			w.visit(t.Name()+"."+t.Field(i).Name, v.Field(i))
		}
	}
}
