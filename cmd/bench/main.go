//go:build linux

// Bench compares quorate with HAProxy, nginx, Apache httpd, Caddy and a bare httputil.ReverseProxy.
// The proxies run in a production-like configuration, with an access log, X-Forwarded-For, sticky
// sessions and health checks, as an unprivileged user.
//
//	go run ./cmd/bench                               everything, about an hour
//	go run ./cmd/bench -short                        a quick run, about a minute
//	go run ./cmd/bench -scenarios get1k,tls -peers haproxy,nginx,quorate
//	go run ./cmd/bench -scenarios ajp-get1k,ajp-post10k,ajp-get100k
//	go run ./cmd/bench -against bin/before           also measure another build of quorate
//	go run ./cmd/bench -profile bin/profile          a CPU profile of quorate per scenario
//	go run ./cmd/bench -out docs                     also write the tables and the chart
//
// A run measures each scenario in two series. In the pinned series, the proxy has one thread on CPU
// 0, and the workers and the load generator share CPU 1. In the unpinned series, all processes
// share all CPUs. During a scenario, all proxies keep running and receive the load in turn (A B C A
// B C). Ratios are computed within each round, and the median over the rounds is reported.
//
// Memory is measured with 10,000 connections, or as many as the open file limit allows. Every
// response is verified byte by byte, and one incorrect response invalidates the proxy's result for
// the scenario.
//
// All traffic stays on loopback, and Bench stops every process that it starts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
)

// options holds the parsed flags.
type options struct {
	scenarios []*scenario
	peers     []*peer
	series    []series
	rounds    int
	duration  time.Duration
	short     bool
	rerun     bool
	to        string    // optional directory for performance.svg and the tables of performance.md
	json      string    // optional file for the results of every round
	keep      bool      // keep the results of other scenarios in the JSON file
	binary    string    // the quorate binary; if empty, it is built from ./cmd/quorate
	against   string    // optional second quorate binary to compare with
	profiles  *profiles // nil unless profiling
	files     int       // the open file limit, determined at startup
}

func main() { os.Exit(run(os.Args[1:])) }

// run returns the exit code: 0 if every goal is met, 1 if a measurement failed, 2 for invalid
// arguments, and 3 if a goal was missed.
func run(args []string) int {
	if len(args) > 0 {
		switch args[0] {
		case "load":
			return loadMain()
		case "origin":
			return originMain(args[1:])
		case "reverseproxy":
			return reverseProxyMain(args[1:])
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b := &bench{out: os.Stdout}
	if err := b.parseFlags(args, os.Stderr); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return 0
		}
		fmt.Fprintln(os.Stderr, "bench:", err)
		return 2
	}
	code, err := b.runAll(ctx)
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
	}
	if ctx.Err() != nil {
		return 130
	}
	return code
}

// runAll performs a complete run, from preparation to the report.
func (b *bench) runAll(ctx context.Context) (code int, err error) {
	lock, err := acquireHostLock(ctx, filepath.Join(os.TempDir(), "quorate-bench.lock"), b.out)
	if err != nil {
		return 1, err
	}
	defer lock.Close()
	if b.dir, err = os.MkdirTemp("", "quorate-bench-"); err != nil {
		return 1, err
	}
	defer os.RemoveAll(b.dir)
	if err := b.prepare(ctx); err != nil {
		return 1, err
	}
	b.report.initFrom(b)
	b.report.printHeader(b.out)
	if err := b.run(ctx); err != nil {
		return 1, err
	}
	if b.profiles != nil {
		if b.report.exitCode() == 1 {
			return 1, errors.New("no PGO profile was written because a scenario failed")
		}
		return 0, b.profiles.write()
	}
	b.report.printSummary(b.out)
	code = b.report.exitCode()
	if b.keep {
		if err := b.report.mergeEarlier(b.json); err != nil {
			return 1, err
		}
	}
	if b.json != "" {
		if err := b.report.writeJSON(b.json); err != nil {
			return 1, err
		}
	}
	if b.to != "" {
		if err := b.report.writeDocs(b.to); err != nil {
			return 1, err
		}
	}
	return code, nil
}

// acquireHostLock waits until no other benchmark is running on this host. Closing the file releases
// the lock.
func acquireHostLock(ctx context.Context, name string, out io.Writer) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return nil, err
	}
	for said := false; ; said = true {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) && !errors.Is(err, syscall.EINTR) {
			f.Close()
			return nil, fmt.Errorf("lock %s: %w", name, err)
		}
		if !said {
			fmt.Fprintln(out, "waiting for another benchmark run to finish")
		}
		if err := syncutil.Sleep(ctx, time.Second); err != nil {
			f.Close()
			return nil, err
		}
	}
}

func (b *bench) parseFlags(args []string, errs io.Writer) error {
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	f.SetOutput(errs)
	scenarios := f.String("scenarios", "", "comma-separated scenarios to run (default all): "+namesOf(allScenarios(), func(s *scenario) string { return s.name }))
	peers := f.String("peers", "", "comma-separated proxies to measure (default all installed): "+namesOf(allPeers(), func(p *peer) string { return p.name }))
	pinned := f.String("pinned", "both", "CPU pinning: yes (the proxy has one dedicated CPU), no (all processes share all CPUs) or both")
	f.IntVar(&b.rounds, "rounds", 5, "rounds per scenario; latency scenarios run at least 9")
	f.DurationVar(&b.duration, "duration", 2*time.Second, "measurement time per proxy and round")
	f.BoolVar(&b.short, "short", false, "quick, approximate run: 3 pinned rounds of 1 s, with only the GET, POST and connection scenarios unless -scenarios is set")
	f.BoolVar(&b.rerun, "rerun", true, "repeat a scenario once if it misses a goal")
	f.StringVar(&b.to, "out", "", "`directory` in which to write performance.svg and update the tables in performance.md")
	f.StringVar(&b.json, "json", "", "write the results of every round to this `file`")
	f.BoolVar(&b.keep, "keep", false, "keep the results of other scenarios in the -json file, and include them in -out")
	f.StringVar(&b.binary, "proxy-binary", "", "quorate binary to measure (default: build ./cmd/quorate)")
	f.StringVar(&b.against, "against", "", "second quorate `binary` to measure as a baseline")
	profile := f.String("profile", "", "run only quorate, and write a CPU profile per scenario and the merged default.pgo to this `directory`")
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 {
		return fmt.Errorf("unexpected arguments %q: only flags are accepted", f.Args())
	}
	if b.keep && b.json == "" {
		return errors.New("-keep requires -json")
	}
	set := make(map[string]bool)
	f.Visit(func(g *flag.Flag) { set[g.Name] = true })
	preset := func(name, value string) {
		if !set[name] {
			f.Set(name, value)
			set[name] = true
		}
	}
	if *profile != "" {
		if b.binary != "" || b.against != "" || set["peers"] {
			return errors.New("-profile cannot be combined with -proxy-binary, -against or -peers")
		}
		b.profiles = &profiles{dir: *profile}
		preset("peers", "quorate")
		preset("scenarios", profileScenarios)
		preset("rounds", "1")
		preset("duration", "10s")
		preset("pinned", "yes")
		preset("rerun", "false")
	}
	if b.short {
		preset("scenarios", "get1k,get100k,post10k,connect")
		preset("peers", "haproxy,nginx,quorate")
		preset("rounds", "3")
		preset("duration", "1s")
		preset("pinned", "yes")
		preset("rerun", "false")
	}
	if b.rounds < 1 || b.duration < 100*time.Millisecond {
		return errors.New("-rounds must be at least 1 and -duration at least 100ms")
	}
	if b.against != "" && *peers != "" && !strings.Contains(*peers, against) {
		*peers += "," + against
	}
	var err error
	if b.scenarios, err = selectByName("scenario", *scenarios, allScenarios(), func(s *scenario) string { return s.name }); err != nil {
		return err
	}
	if b.peers, err = selectByName("peer", *peers, allPeers(), func(p *peer) string { return p.name }); err != nil {
		return err
	}
	b.peers = slices.DeleteFunc(b.peers, func(p *peer) bool {
		if p.name == against {
			return b.against == ""
		}
		if p.optional == "" {
			return false
		}
		_, err := os.Stat(p.optional)
		return err != nil
	})
	bound := series{"pinned", "0", "1", 1}
	free := series{"unpinned", "", "", runtime.NumCPU()}
	switch *pinned {
	case "yes":
		b.series = []series{bound}
	case "no":
		b.series = []series{free}
	case "both":
		b.series = []series{bound, free}
	default:
		return fmt.Errorf("-pinned %s: must be yes, no or both", *pinned)
	}
	return nil
}

func namesOf[T any](all []T, name func(T) string) string {
	var names []string
	for _, x := range all {
		names = append(names, name(x))
	}
	return strings.Join(names, ",")
}

// selectByName returns the elements of all whose names are in the comma-separated list, in their
// original order. An empty list selects all of them.
func selectByName[T any](what, list string, all []T, name func(T) string) (chosen []T, err error) {
	if list == "" {
		return all, nil
	}
	wanted := strings.Split(list, ",")
	for _, x := range all {
		if i := slices.Index(wanted, name(x)); i >= 0 {
			chosen = append(chosen, x)
			wanted = slices.Delete(wanted, i, i+1)
		}
	}
	if len(wanted) > 0 {
		return nil, fmt.Errorf("unknown %s %q; valid values: %s", what, wanted[0], namesOf(all, name))
	}
	return chosen, nil
}
