//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/procstat"
	"github.com/quorate/quorate/test/testenv"
)

func TestFlagsSelectScenariosAndPeers(t *testing.T) {
	for _, c := range []struct {
		args  string
		wrong string // substring of the expected error
		want  string // the selected scenarios, peers and series, separated by spaces
	}{
		{args: "-scenarios tls,get1k -peers quorate,nginx -pinned no", want: "get1k,tls nginx,quorate unpinned"},
		{args: "-short -peers floor,quorate", want: "get1k,get100k,post10k,connect floor,quorate pinned"},
		{args: "-short -pinned both -scenarios idle-h2 -peers quorate", want: "idle-h2 quorate pinned,unpinned"},
		{args: "-profile x -scenarios h2", want: "h2 quorate pinned"},
		{args: "-against x -scenarios h2 -peers quorate -pinned yes", want: "h2 against,quorate pinned"},
		{args: "-cost x", want: costScenarios + " against,quorate unpinned"},
		{args: "-cost x -short", want: shortCostScenarios + " against,quorate unpinned"},
		{args: "-cost x -scenarios idle-poll", wrong: "cannot measure the idle scenario idle-poll"},
		{args: "-cost x -against x", wrong: "cannot be combined"},
		{args: "-profile x -against x", wrong: "cannot be combined"},
		{args: "-scenarios get2k", wrong: `unknown scenario "get2k"`},
		{args: "-peers varnish", wrong: `unknown peer "varnish"`},
		{args: "-pinned maybe", wrong: "yes, no or both"},
		{args: "-rounds 0", wrong: "must be at least 1"},
		{args: "get1k", wrong: "unexpected arguments"},
	} {
		var b bench
		err := b.parseFlags(strings.Fields(c.args), io.Discard)
		if c.wrong != "" {
			if err == nil || !strings.Contains(err.Error(), c.wrong) {
				t.Errorf("%s: %v", c.args, err)
			}
			continue
		}
		got := fmt.Sprintf("%s %s %s",
			namesOf(b.scenarios, func(s *scenario) string { return s.name }),
			namesOf(b.peers, func(p *peer) string { return p.name }),
			namesOf(b.series, func(s series) string { return s.name }))
		if err != nil || got != c.want {
			t.Errorf("%s: %s, %v", c.args, got, err)
		}
	}
}

func TestGoalsReferToExistingScenariosAndPeers(t *testing.T) {
	for name, list := range goals {
		s, err := selectByName("scenario", name, allScenarios(), func(s *scenario) string { return s.name })
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range list {
			measured := slices.ContainsFunc(allPeers(), func(p *peer) bool { return p.name == g.over && s[0].includesPeer(p) })
			if g.over != "" && g.over != bestPeer && !measured {
				t.Errorf("%s: %s is not measured", name, g.over)
			}
		}
	}
}

func TestOnlyOtherProxiesMayLoseLogLines(t *testing.T) {
	for name, want := range map[string]int{"haproxy": 9900, "quorate": 10000, against: 10000} {
		if got := (&peer{name: name}).minLogLines(10000); got != want {
			t.Errorf("%s must log %d of 10000 requests, want %d", name, got, want)
		}
	}
}

func TestConfigurationsRenderForAllPeers(t *testing.T) {
	var workers []worker
	for i := range 1000 {
		workers = append(workers, worker{Name: fmt.Sprintf("w%d", i+1), Address: fmt.Sprintf("127.10.%d.%d:80", i/250, i%250)})
	}
	for _, table := range []bool{false, true} {
		groups := groupsOf(workers, table)
		count, contexts := 0, 0
		for _, g := range groups {
			count += len(g.Workers)
			contexts += len(g.Workers) * len(g.Contexts)
		}
		if table && (count != 1000 || contexts != 50000) {
			t.Errorf("%d workers, %d contexts", count, contexts)
		}
		for _, p := range allPeers() {
			if p.conf == "" {
				continue
			}
			s := &setup{Dir: t.TempDir(), Port: 1001, PortTLS: 1002, PortMCMP: 1003, PortAdmin: 1004, Groups: groups, Table: table, Hosts: hostNames(), Register: p.register}
			if err := p.writeConfig(s); err != nil {
				t.Errorf("%s: %v", p.name, err)
				continue
			}
			b, err := os.ReadFile(s.Dir + "/" + p.conf)
			if err != nil {
				t.Fatal(err)
			}
			want := []string{":1001"}
			if !p.register {
				want = append(want, groups[len(groups)-1].Workers[0].Address)
			}
			if !p.slow {
				want = append(want, "shop19.example")
			}
			if p.name == "caddy" {
				want = []string{":1001", workers[3].Address}
			}
			for _, w := range want {
				if !strings.Contains(string(b), w) {
					t.Errorf("%s, table %t: no %s", p.name, table, w)
				}
			}
		}
	}
}

// An AJP scenario configures the proxies to reach the usual workers over AJP instead of HTTP.
func TestConfigurationsAJP(t *testing.T) {
	var workers []worker
	for i := range 4 {
		workers = append(workers, worker{Name: fmt.Sprintf("w%d", i+1), Address: fmt.Sprintf("127.0.0.1:%d", 2001+i)})
	}
	scenarios, err := selectByName("scenario", "ajp-get100k", allScenarios(), func(s *scenario) string { return s.name })
	if err != nil {
		t.Fatal(err)
	}
	wants := map[string][]string{
		"httpd":   {"mod_proxy_ajp.so", "ProxyIOBufferSize 65536", "BalancerMember ajp://127.0.0.1:2004 "},
		"quorate": {"max_packet_bytes: 65536"},
	}
	for _, p := range allPeers() {
		if p.name == against || p.name == floor {
			continue
		}
		if scenarios[0].includesPeer(p) != (wants[p.name] != nil) {
			t.Errorf("%s takes part: %t", p.name, scenarios[0].includesPeer(p))
		}
		for _, packet := range []int{0, 64 << 10} {
			s := &setup{Dir: t.TempDir(), Groups: groupsOf(workers, false), Packet: packet, Register: p.register}
			if err := p.writeConfig(s); err != nil {
				t.Fatalf("%s: %v", p.name, err)
			}
			b, err := os.ReadFile(s.Dir + "/" + p.conf)
			if p.conf != "" && err != nil {
				t.Fatal(err)
			}
			for _, want := range wants[p.name] {
				if strings.Contains(string(b), want) != (packet > 0) {
					t.Errorf("%s, packets of %d bytes: %s", p.name, packet, want)
				}
			}
		}
	}
}

// The children of a process are terminated with it, and their CPU time is included in its total.
func TestChildProcessesAreCountedAndStopped(t *testing.T) {
	p, err := startProcess(t.TempDir(), nil, nil, []string{"/bin/sh", "-c", "trap '' TERM; (exec sleep 1000) & i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done; echo counted; wait; wait"})
	if err != nil {
		t.Fatal(err)
	}
	var children []procstat.Stat
	t.Cleanup(func() { p.Kill() })
	testenv.Eventually(t, "the script has started its child and finished counting", func() bool {
		children, err = procstat.Tree(p.PID())
		return err == nil && len(children) == 2 && strings.Contains(p.Said(5), "counted")
	})
	if seconds, err := treeCPU(p.PID()); err != nil || seconds <= 0 {
		t.Errorf("it counted in %v seconds, %v", seconds, err)
	}
	if bytes, err := treeRSS(p.PID()); err != nil || bytes < 100<<10 {
		t.Errorf("%d bytes, %v", bytes, err)
	}
	if err := p.Stop(50 * time.Millisecond); err == nil {
		t.Error("it ignores SIGTERM, and nobody noticed")
	}
	for _, s := range children {
		testenv.Eventually(t, fmt.Sprintf("process %d has exited", s.PID), func() bool {
			// A zombie has exited, although its new parent may not have reaped it yet.
			b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.PID))
			return err != nil || strings.Contains(string(b), ") Z ")
		})
	}
}

// Only one benchmark can run on a host, because concurrent runs would distort each other's
// measurements.
func TestHostLockExcludesSecondRun(t *testing.T) {
	name := t.TempDir() + "/lock"
	first, err := acquireHostLock(t.Context(), name, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if f, err := acquireHostLock(ctx, name, io.Discard); err == nil {
		f.Close()
		t.Error("two at a time")
	}
	first.Close()
	next, err := acquireHostLock(t.Context(), name, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	next.Close()
}

// This process's own CPU time is not attributed to other programs.
func TestOwnCPUTimeIsNotCountedAsOther(t *testing.T) {
	testenv.SkipIfShort(t)
	others := measureOtherCPU()
	before, err := hostCPUSeconds()
	if err != nil {
		t.Fatal(err)
	}
	cpu, err := treeCPU(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	for now := cpu; now < cpu+0.5; now, err = treeCPU(os.Getpid()) {
		if err != nil {
			t.Fatal(err)
		}
	}
	after, err := hostCPUSeconds()
	if err != nil {
		t.Fatal(err)
	}
	if after-before < 0.4 {
		t.Errorf("all processors together worked for %v s, we alone for 0.5 s", after-before)
	}
	if got := others(); got < 0 || got > 1.2 {
		t.Errorf("others used %v of all processors", got)
	}
}
