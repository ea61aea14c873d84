//go:build linux

package main

import (
	"bytes"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/test/standin"
)

const (
	costScenarios = "browser,get1k,rules,h2,traced,limited,zoned,sites,ajp-get1k"
	costWarmUp    = 2000  // requests that both replicas serve
	costRequests  = 30000 // additional requests of the second replica
	costTimeout   = 5 * time.Minute
	countsFile    = "cachegrind.out"

	shortCostScenarios = "get1k"

	// costLinkerFlags keeps the symbols, by which cachegrind names the functions.
	costLinkerFlags = "-ldflags=-w"
)

// cachegrind runs a Go program and counts its instructions. Preemption signals and threads that
// look for work would make the count depend on timing. So would the garbage collector: one cycle
// more or less changes the result by 3%.
var cachegrind = []string{"env", "GODEBUG=asyncpreemptoff=1", "GOMAXPROCS=1", "GOGC=off",
	"valgrind", "-q", "--tool=cachegrind", "--cache-sim=no", "--vgdb=no", "--cachegrind-out-file=" + countsFile}

// checkCost counts the instructions per request of quorate and of the baseline in the selected
// scenarios, and compares them.
func (b *bench) checkCost(ctx context.Context) error {
	if _, err := exec.LookPath("valgrind"); err != nil {
		return errors.New("valgrind is not installed; run .ci/install cost")
	}
	if err := checkSameBuild(b.programs["quorate"], b.programs[against]); err != nil {
		return err
	}
	baselinePeer, quoratePeer := b.peers[0], b.peers[1]
	got, baseline := make(costs), make(costs)
	for _, sc := range b.scenarios {
		reference, err := selectByName("scenario", referenceOf(sc.name), allScenarios(), func(s *scenario) string { return s.name })
		if err != nil {
			return err
		}
		name := reference[0].name
		if _, measured := baseline[name]; !measured {
			if baseline[name], err = b.measureCost(ctx, baselinePeer, reference[0]); err != nil {
				return fmt.Errorf("%s with commit %s: %w", name, b.baseline, err)
			}
		}
		if got[sc.name], err = b.measureCost(ctx, quoratePeer, sc); err != nil {
			return fmt.Errorf("%s: %w", sc.name, err)
		}
		fmt.Fprintf(b.out, "%s: %s\n", sc.name, sc.title)
		got[sc.name].print(b.out, baseline[name], b.functions)
	}
	fmt.Fprintf(b.out, "The baseline is commit %s.\n", b.baseline)
	return got.compare(b.out, baseline)
}

// measureCost runs two replicas under cachegrind, one of which serves costRequests more requests
// than the other. They start and stop together, so the difference between their counts contains
// neither startup and shutdown nor periodic work, however long the run takes.
func (b *bench) measureCost(ctx context.Context, program *peer, sc *scenario) (_ cost, err error) {
	origin, workers, err := b.startOrigin(series{}, sc)
	if err != nil {
		return cost{}, err
	}
	defer func() {
		if output := origin.stop(); output != "" {
			err = errors.Join(err, errors.New("the workers reported: "+output))
		}
	}()
	collector, err := standin.StartCollector()
	if err != nil {
		return cost{}, err
	}
	defer collector.Close()
	var replicas [2]*proxyProcess
	forBoth := func(do func(i int) error) error {
		var errs [2]error
		var group sync.WaitGroup
		for i := range replicas {
			group.Go(func() { errs[i] = do(i) })
		}
		group.Wait()
		return errors.Join(errs[:]...)
	}
	err = forBoth(func(i int) (err error) {
		p := *program
		p.instance, p.wrapper = strconv.Itoa(i), cachegrind
		if sc.name == tracedScenario {
			p.wrapper = slices.Insert(slices.Clone(cachegrind), 1, "QUORATE_TRACING__ENDPOINT=http://"+collector.Addr)
		}
		replicas[i], err = b.startProxy(ctx, &p, b.setupFor(series{}, sc, workers), "")
		return err
	})
	var served [2]int
	for i := 0; i < len(replicas) && err == nil; i++ {
		j := b.jobFor(sc, replicas[i])
		j.Limit, j.Measure, j.DrainTimeout = costWarmUp+i*costRequests, costTimeout, time.Minute
		j.Codings = "gzip" // the Brotli job of a script would end in only one of the replicas
		// With all clients, a slow run would add the cost of replacing idle goroutines, and of
		// releasing memory after a burst of parked requests.
		j.Clients = max(1, j.Clients/4)
		res := b.runJob(ctx, j, "")
		if res.Err != "" {
			err = errors.New(res.Err)
		}
		served[i], replicas[i].wantLogLines = res.Total, res.Total
	}
	var counts [2]map[string]int64
	err = errors.Join(err, forBoth(func(i int) error {
		if replicas[i] == nil {
			return nil
		}
		if err := replicas[i].stop(); err != nil {
			return err
		}
		data, err := os.ReadFile(filepath.Join(replicas[i].setup.Dir, countsFile))
		if err == nil {
			counts[i], err = parseCounts(data)
		}
		return err
	}))
	// A request has two spans, and a batch 512.
	if n := collector.Exports.Load(); err == nil && sc.name == tracedScenario && n < costRequests/256 {
		err = fmt.Errorf("the collector received only %d batches", n)
	}
	if err != nil {
		return cost{}, err
	}
	return costOf(counts[0], counts[1], served[1]-served[0]), nil
}

// parseCounts returns the instructions by function from cachegrind's output file.
func parseCounts(data []byte) (map[string]int64, error) {
	counts := make(map[string]int64)
	var function string
	var sum int64
	for line := range bytes.Lines(data) {
		text := strings.TrimSpace(string(line))
		first, rest, _ := strings.Cut(text, " ")
		n, err := strconv.ParseInt(rest, 10, 64)
		if name, ok := strings.CutPrefix(text, "fn="); ok {
			function = strings.ReplaceAll(name, "github.com/quorate/quorate/", "")
		} else if first == "summary:" && n == sum && n > 0 {
			return counts, nil
		} else if err == nil { // a line number and its count
			counts[function] += n
			sum += n
		}
	}
	return nil, fmt.Errorf("%s has no summary that matches its %d instructions", countsFile, sum)
}

// checkSameBuild returns an error unless two binaries were built alike.
func checkSameBuild(program, baseline string) error {
	got, err := describeBuild(program)
	if err != nil {
		return err
	}
	want, err := describeBuild(baseline)
	if err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("the counts would not be comparable: quorate was built with %q, and the baseline with %q", got, want)
	}
	return nil
}

// describeBuild returns the properties of a Go binary, apart from its source, that determine its
// instructions.
func describeBuild(program string) (string, error) {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return "", err
	}
	build := info.GoVersion
	for _, s := range info.Settings {
		switch s.Key {
		case "GOARCH", "GOAMD64", "GOARM64", "GOEXPERIMENT", "-race", "-pgo":
			build += " " + s.Key + "=" + filepath.Base(s.Value)
		}
	}
	return build, nil
}
