//go:build linux

// Bench compares quorate with HAProxy, nginx, Apache httpd, Caddy and a minimal relay, the floor.
// docs/performance.md describes the method.
//
//	go run ./cmd/bench                               the published run, about 35 minutes
//	go run ./cmd/bench -short                        a quick run, about a minute
//	go run ./cmd/bench -scenarios get1k,tls -peers floor,haproxy,quorate
//	go run ./cmd/bench -against bin/before           also measure another build of quorate
//	go run ./cmd/bench -profile bin/profile          a CPU profile of quorate per scenario
//	go run ./cmd/bench -cost COMMIT                  compare instructions per request, as make cost does
//	go run ./cmd/bench -json run.json                also save the results
//	go run ./cmd/bench -from run.json -out docs      write the tables and the chart from saved results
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
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// options holds the parsed flags.
type options struct {
	scenarios   []*scenario
	peers       []*peer
	series      []series
	rounds      int // 0 for each scenario's default
	duration    time.Duration
	short       bool
	connections int           // number of idle connections
	settle      time.Duration // delay before idle connections are measured
	from        string        // optional file with results to report instead of measuring
	docs        string        // optional directory of the manual, for performance.svg and docsPages
	json        string        // optional file for the results of every round
	keep        bool          // keep the results of other scenarios in the JSON file
	binary      string        // the quorate binary; if empty, it is built from ./cmd/quorate
	against     string        // optional second quorate binary to compare with
	profiles    *profiles     // nil unless profiling
	baseline    string        // if set, count instructions, and compare them with this commit
	functions   int           // rows in each list of instruction counts
	files       int           // the open file limit, determined at startup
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
		case floor:
			return floorMain(args[1:])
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

// runAll measures or loads the results, and reports them.
func (b *bench) runAll(ctx context.Context) (code int, err error) {
	if b.from == "" {
		err = b.measure(ctx)
	} else if err = b.report.readJSON(b.from); err == nil {
		b.report.print(b.out)
	}
	if err != nil {
		return 1, err
	}
	if b.baseline != "" {
		return 0, nil
	}
	if b.profiles != nil {
		if b.report.exitCode() == 1 {
			return 1, errors.New("no PGO profile was written because a scenario failed")
		}
		return 0, b.profiles.write()
	}
	b.report.printSummary(b.out)
	if b.docs != "" {
		if err := b.report.writeDocs(b.docs); err != nil {
			return 1, err
		}
	}
	return b.report.exitCode(), nil
}

// measure runs the benchmark in a temporary directory.
func (b *bench) measure(ctx context.Context) error {
	lock, err := acquireHostLock(ctx, filepath.Join(os.TempDir(), "quorate-bench.lock"), b.out)
	if err != nil {
		return err
	}
	defer lock.Close()
	if b.dir, err = os.MkdirTemp("", "quorate-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	b.report = Report{Started: time.Now().UTC(), Machine: describeHost(), Short: b.short, Versions: make(map[string]string)}
	if b.keep {
		if err := b.report.readJSON(b.json); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		b.report.Short = b.report.Short || b.short
	}
	if err := b.prepare(ctx); err != nil {
		return err
	}
	if b.baseline != "" {
		return b.checkCost(ctx)
	}
	b.report.printHeader(b.out)
	defer func(start time.Time) { fmt.Fprintf(b.out, "\nmeasured for %s\n", time.Since(start).Round(time.Second)) }(time.Now())
	return b.run(ctx)
}

// acquireHostLock waits until no other benchmark is running on this host. Closing the file releases
// the lock.
func acquireHostLock(ctx context.Context, name string, out io.Writer) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return nil, err
	}
	for reported := false; ; reported = true {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) && !errors.Is(err, syscall.EINTR) {
			f.Close()
			return nil, fmt.Errorf("lock %s: %w", name, err)
		}
		if !reported {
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
	scenarios := f.String("scenarios", "", "comma-separated scenarios to run (default all except traced, limited, zoned, sites, h2-streams, idle-poll and idle-tls): "+namesOf(allScenarios(), func(s *scenario) string { return s.name }))
	peers := f.String("peers", "", "comma-separated proxies to measure (default all installed): "+namesOf(allPeers(), func(p *peer) string { return p.name }))
	pinning := f.String("pinned", "both", "CPU pinning: yes (the proxy has one dedicated CPU), no (all processes share all CPUs) or both (unpinned only for the main scenarios); everyday, many-clients, idle-trio and the scenarios with uneven workers are never pinned")
	f.IntVar(&b.rounds, "rounds", 0, "rounds per scenario (default: depends on the scenario)")
	f.DurationVar(&b.duration, "duration", 250*time.Millisecond, "measurement time per proxy and round; some scenarios have a longer minimum")
	f.IntVar(&b.connections, "connections", idleCount, "connections in the idle scenarios, as far as the open file limit allows")
	f.DurationVar(&b.settle, "settle", 5*time.Second, "delay before idle connections or an idle cluster are measured")
	f.BoolVar(&b.short, "short", false, "quick, approximate run: 5 pinned rounds, 2,000 idle connections, and only the GET, POST and connection scenarios unless -scenarios is set; with -cost, only "+shortCostScenarios)
	f.StringVar(&b.from, "from", "", "report the results in this `file`, written by -json, instead of measuring")
	f.StringVar(&b.docs, "out", "", "`directory` in which to write performance.svg and update the tables in performance.md and internals/benchmark-results.md")
	f.StringVar(&b.json, "json", "", "save the results of every round to this `file` after each scenario")
	f.BoolVar(&b.keep, "keep", false, "keep the results of other scenarios in the -json file, and include them in -out")
	f.StringVar(&b.binary, "proxy-binary", "", "quorate binary to measure (default: build ./cmd/quorate)")
	f.StringVar(&b.against, "against", "", "second quorate `binary` to measure as a baseline")
	profile := f.String("profile", "", "run only quorate, and write a CPU profile per scenario and the merged cpu.pgo to this `directory`")
	f.StringVar(&b.baseline, "cost", "", "count quorate's instructions per request with valgrind, and compare them with those of this `commit` (default scenarios: "+costScenarios+")")
	f.IntVar(&b.functions, "functions", 10, "rows in each list of packages or functions that -cost prints")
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
	}
	if b.baseline != "" {
		if b.profiles != nil || b.against != "" || b.from != "" || set["peers"] || b.functions < 0 {
			return errors.New("-cost cannot be combined with -profile, -against, -from, -peers or a negative -functions")
		}
		if b.short {
			preset("scenarios", shortCostScenarios)
		}
		preset("peers", against+",quorate")
		preset("scenarios", costScenarios)
		preset("pinned", "no")
	}
	if b.short {
		preset("scenarios", "get1k,get100k,post10k,connect")
		preset("peers", "floor,haproxy,nginx,nginx-current,quorate")
		preset("rounds", "5")
		preset("connections", "2000")
		preset("pinned", "yes")
	}
	if (set["rounds"] && b.rounds < 1) || b.connections < 1 || b.duration < 100*time.Millisecond {
		return errors.New("-rounds and -connections must be at least 1 and -duration at least 100ms")
	}
	if b.against != "" && *peers != "" && !strings.Contains(*peers, against) {
		*peers += "," + against
	}
	var err error
	if b.scenarios, err = selectByName("scenario", *scenarios, allScenarios(), func(s *scenario) string { return s.name }); err != nil {
		return err
	}
	b.scenarios = slices.DeleteFunc(b.scenarios, func(s *scenario) bool { return s.optional && *scenarios == "" })
	for _, s := range b.scenarios {
		if b.baseline != "" && s.kind() != kindThroughput {
			return fmt.Errorf("-cost cannot measure the %s scenario %s", s.kind(), s.name)
		}
	}
	if b.peers, err = selectByName("peer", *peers, allPeers(), func(p *peer) string { return p.name }); err != nil {
		return err
	}
	b.peers = slices.DeleteFunc(b.peers, func(p *peer) bool {
		if p.name == against {
			return b.against == "" && b.baseline == ""
		}
		if p.optional == "" {
			return false
		}
		_, err := os.Stat(p.optional)
		return err != nil
	})
	bound := series{pinned, "0", "1", 1}
	free := unpinnedSeries()
	switch *pinning {
	case "yes":
		b.series = []series{bound}
	case "no":
		b.series = []series{free}
	case "both":
		b.series = []series{bound, free}
	default:
		return fmt.Errorf("-pinned %s: must be yes, no or both", *pinning)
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
