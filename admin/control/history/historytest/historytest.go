// Package historytest writes small archives for use in tests.
package historytest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

// Writer applies commands and writes each entry to an archive.
type Writer struct {
	t     testing.TB
	dir   string
	State *fsm.State // state after the last entry
	last  uint64
	to    *archive.Writer
}

// New starts an archive for the replica lb1 in a temporary directory.
func New(t testing.TB) *Writer {
	t.Helper()
	p := &Writer{t: t, dir: t.TempDir(), State: fsm.New()}
	p.to = archive.New(archive.Config{Dir: p.dir, Replica: "lb1"})
	return p
}

// Add applies the commands as the entry at index. clock is a time of day on 2026-11-24, such as
// 21:04:12.
func (p *Writer) Add(index uint64, clock string, commands ...fsm.Command) archive.Record {
	p.t.Helper()
	before := p.State
	r := p.apply(index, clock, commands)
	p.to.Append(r, before, p.State)
	return r
}

// Lose is like Add, but leaves the entry out of the archive.
func (p *Writer) Lose(index uint64, clock string, commands ...fsm.Command) {
	p.t.Helper()
	p.apply(index, clock, commands)
}

func (p *Writer) apply(index uint64, clock string, commands []fsm.Command) archive.Record {
	p.t.Helper()
	now, err := time.Parse(time.DateTime, "2026-11-24 "+clock)
	if err != nil {
		p.t.Fatal(err)
	}
	e := fsm.Entry{Schema: fsm.SchemaVersion, Time: now.UnixMilli(), Commands: commands}
	after, results, err := fsm.Apply(p.State, e)
	if err != nil {
		p.t.Fatal(err)
	}
	r := archive.Record{Index: index, Term: 4, Previous: p.last, Entry: e, Results: results, Hash: after.Hash()}
	p.State, p.last = after, index
	return r
}

// Close flushes the archive and returns its directory.
func (p *Writer) Close() string {
	p.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := p.to.Run(ctx); err != nil {
		p.t.Fatal(err)
	}
	return p.dir
}

// Config returns a CONFIG command for a worker at a URL such as ajp://10.0.1.21:8009.
func Config(route, domain, url string) fsm.Command {
	typ, address, _ := strings.Cut(url, "://")
	host, port, _ := strings.Cut(address, ":")
	n := 0
	for _, d := range port {
		n = n*10 + int(d-'0')
	}
	return fsm.Command{Origin: fsm.FromWorker, Replica: "lb1", Source: host, Op: fsm.OpConfig, Route: fsm.JVMRoute(route), Config: &fsm.NodeConfig{
		Domain: domain, Type: typ, Host: host, Port: n, Ping: 10_000, Smax: -1, TTL: 60_000,
		Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1}}
}

// Enable returns an ENABLE-APP command for contexts of a worker.
func Enable(route string, paths ...fsm.Path) fsm.Command {
	return fsm.Command{Origin: fsm.FromWorker, Replica: "lb1", Source: "10.0.1.23", Op: fsm.OpEnable, Route: fsm.JVMRoute(route), Aliases: []string{"localhost"}, Contexts: paths}
}

// Load returns a STATUS command that reports a load factor.
func Load(route string, load int) fsm.Command {
	return fsm.Command{Origin: fsm.FromWorker, Replica: "lb3", Source: "10.0.1.24", Op: fsm.OpStatus, Route: fsm.JVMRoute(route), Load: load}
}

// Sample writes the nine entries on which the golden files are based: workers register, one is
// drained, one expires and one fails. It returns the directory of the archive.
func Sample(t testing.TB) string {
	p := New(t)
	p.Add(8390, "20:59:58", Config("app-1", "blue", "ajp://10.0.1.21:8009"), Enable("app-1", "/", "/shop"), Load("app-1", 97))
	p.Add(8391, "21:00:00", Config("app-2", "blue", "ajp://10.0.1.22:8009"), Enable("app-2", "/", "/shop"), Load("app-2", 94))
	p.Add(8394, "21:00:01", Config("app-4", "blue", "ajp://10.0.1.24:8009"), Enable("app-4", "/", "/shop"), Load("app-4", 94))
	p.Add(8395, "21:00:01", Config("app-9", "", "http://10.0.1.29:8080"), Enable("app-9", "/old"), Load("app-9", 100))
	p.Add(8402, "21:04:12", Config("app-3", "green", "https://10.0.1.23:8443"))
	p.Add(8403, "21:04:12", Enable("app-3", "/shop"))
	p.Add(8409, "21:08:40", fsm.Command{Origin: fsm.FromOperator, Replica: "lb1", Source: "cli:ops", Op: fsm.OpDrain, Route: "app-3", By: "ops", Reason: "kernel update"})
	p.Add(8410, "21:09:02", fsm.Command{Origin: fsm.FromSystem, Replica: "lb2", Source: "system", Op: fsm.OpExpire, Route: "app-9", Reason: "unreachable for 5m"})
	p.Add(8412, "21:09:40", Load("app-4", -1))
	return p.Close()
}
