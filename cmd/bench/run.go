//go:build linux

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/childproc"
)

// bench holds the state of one run.
type bench struct {
	options
	out      io.Writer
	dir      string // temporary directory, removed at the end
	self     string // path of a world-executable copy of this binary
	user     *syscall.Credential
	programs map[string]string // binary path by peer name
	cert     certificate
	report   Report
}

// series is an assignment of CPUs to processes.
type series struct {
	name    string
	proxy   string // CPUs of the proxy; empty for all
	load    string // CPUs of the workers and the load generator
	threads int
}

// run measures the selected scenarios in the selected series.
func (b *bench) run(ctx context.Context) error {
	for _, s := range b.series {
		for _, sc := range b.scenarios {
			if sc.memory && s != b.series[0] {
				continue // measure memory only once, because CPU pinning does not affect it
			}
			if err := ctx.Err(); err != nil {
				return err
			}
			out := b.runScenario(ctx, s, sc)
			if missedGoal(out) && b.rerun && ctx.Err() == nil {
				fmt.Fprintln(b.out, "a goal was missed; repeating the scenario")
				out = b.runScenario(ctx, s, sc)
				out.Again = true
			}
			b.report.Outcomes = append(b.report.Outcomes, out)
		}
	}
	return ctx.Err()
}

// runScenario measures all proxies in turn, round by round.
func (b *bench) runScenario(ctx context.Context, s series, sc *scenario) (out *Outcome) {
	out = &Outcome{Scenario: sc.name, Title: sc.title, Series: s.name}
	fmt.Fprintf(b.out, "\n%s (%s)\n", sc.title, s.name)
	defer func() {
		out.evaluateGoals()
		out.print(b.out)
	}()
	origin, workers, err := b.startOrigin(s, sc)
	if err != nil {
		out.Err = err.Error()
		return out
	}
	defer func() {
		if said := origin.stop(); said != "" && ctx.Err() == nil {
			out.Err = "the workers reported: " + said
		}
	}()
	var proxies []*proxyProcess
	defer func() {
		for i, r := range proxies {
			if r == nil {
				continue
			}
			if err := r.stop(); err != nil && out.Cells[i].Err == "" && ctx.Err() == nil {
				out.Cells[i].Err = err.Error()
			}
		}
	}()
	set := setup{
		Cert: b.cert.cert, Key: b.cert.key, PEM: b.cert.both,
		Threads: s.threads, Connections: b.files/2 - 1500, Files: b.files,
		Groups: groupsOf(workers, sc.table), Table: sc.table, Packet: sc.packet, Hosts: sc.job.Hosts,
		Static: sc.job.Path == pathStatic, Gzip: sc.job.Gzip,
	}
	for _, p := range b.peers {
		if !sc.includesPeer(p.name) {
			continue
		}
		cell := &Cell{Peer: p.name}
		r, err := b.startProxy(ctx, p, set, s.proxy)
		if err == nil && sc.tls {
			err = r.checkResumption(ctx, b.cert.der)
		}
		if err != nil {
			cell.Err = err.Error()
		}
		proxies, out.Cells = append(proxies, r), append(out.Cells, cell)
	}
	if sc.slow {
		// Set the delay only now, so that it does not slow down the startup checks.
		if err := setWorkerDelay(ctx, workers[3], slowDelay); err != nil {
			out.Err = err.Error()
			return out
		}
	}
	others := measureOtherCPU()
	defer func() { out.Others = others() }()
	if sc.memory {
		var group sync.WaitGroup
		for i, r := range proxies {
			if out.Cells[i].Err == "" {
				group.Go(func() { b.measureRound(ctx, s, sc, r, out.Cells[i]) })
			}
		}
		group.Wait()
		return out
	}
	rounds := b.rounds
	if !b.short {
		rounds = max(rounds, sc.rounds)
	}
	for range rounds {
		for i, r := range proxies {
			if out.Cells[i].Err == "" && ctx.Err() == nil {
				b.measureRound(ctx, s, sc, r, out.Cells[i])
			}
		}
	}
	return out
}

// measureRound runs one load on one proxy and adds the result to cell.
func (b *bench) measureRound(ctx context.Context, s series, sc *scenario, r *proxyProcess, cell *Cell) {
	j := sc.job
	j.PID, j.Cookies, j.CA = r.process.PID(), r.cookies, b.cert.der
	j.Address = loopbackAddress(r.setup.Port)
	if sc.tls {
		j.Address = loopbackAddress(r.setup.PortTLS)
	}
	j.Warm, j.Measure = b.duration/5, b.duration
	if j.Rate > 0 {
		j.Measure *= 2 // measure longer, so that the 10 ms resolution of CPU time is negligible
	}
	if sc.memory {
		j.Measure = 0
		if b.short {
			j.Hold, j.Idle = 5*time.Second, 2000
		}
		// Stay within the open file limit. A proxy may need two descriptors per connection.
		j.Idle = min(j.Idle, r.setup.Connections-500)
	}
	profiled := b.profiles.startProfile(ctx, sc, r, j.Measure)
	res := b.runJob(ctx, j, s.load)
	if err := profiled(); err != nil && res.Err == "" {
		res.Err = err.Error()
	}
	if res.Err == "" && ctx.Err() != nil {
		res.Err = ctx.Err().Error()
	}
	if j.Kind != "websocket" {
		r.wantLogLines += res.Total
	}
	if res.Err != "" {
		cell.Err = fmt.Sprintf("round %d: %s", len(cell.Rounds)+1, res.Err)
		return
	}
	cell.Rounds = append(cell.Rounds, res)
}

// setWorkerDelay delays all later responses of w by d.
func setWorkerDelay(ctx context.Context, w worker, d time.Duration) error {
	var port int
	if _, err := fmt.Sscanf(w.Address, "127.0.0.1:%d", &port); err != nil {
		return err
	}
	_, _, err := getOK(ctx, port, pathDelay+d.String(), "")
	return err
}

// origin is the child process that runs the workers.
type origin struct {
	process  *exec.Cmd
	in       io.Closer
	errorLog string // path of the file with its error output
}

func (b *bench) startOrigin(s series, sc *scenario) (*origin, []worker, error) {
	more := "0"
	if sc.table {
		more = "996"
	}
	argv := onCPUs(s.load, b.self, "origin", more, strconv.Itoa(sc.packet))
	o := &origin{process: exec.Command(argv[0], argv[1:]...), errorLog: filepath.Join(b.dir, "origin.log")}
	errs, err := os.Create(o.errorLog)
	if err != nil {
		return nil, nil, err
	}
	defer errs.Close()
	o.process.Stderr = errs
	o.process.SysProcAttr = childproc.Attributes()
	in, err := o.process.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	o.in = in
	out, err := o.process.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	if err := o.process.Start(); err != nil {
		return nil, nil, fmt.Errorf("workers: %w", err)
	}
	var workers []worker
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &workers)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("workers: %w: %s", err, o.stop())
	}
	return o, workers, nil
}

// stop stops the workers and returns their error output, which reports problems such as a corrupt
// request body.
func (o *origin) stop() string {
	o.in.Close()
	end := time.AfterFunc(5*time.Second, func() { o.process.Process.Kill() })
	defer end.Stop()
	o.process.Wait()
	b, _ := os.ReadFile(o.errorLog)
	return string(outputTail(b))
}

// prepare creates the resources that all scenarios share.
func (b *bench) prepare(ctx context.Context) (err error) {
	if b.user, err = unprivilegedUser(); err != nil {
		return err
	}
	// The proxies run as another user and must be able to read the directory.
	if err := os.Chmod(b.dir, 0o755); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	b.self = filepath.Join(b.dir, "bench")
	if err := copyProgram(self, b.self); err != nil {
		return err
	}
	if b.cert, err = newCertificate(b.dir); err != nil {
		return err
	}
	b.files = raiseFileLimit()
	b.programs = make(map[string]string)
	b.report.Versions = make(map[string]string)
	var missing []error
	for _, p := range b.peers {
		program := b.self
		switch {
		case p.name == "quorate":
			program = filepath.Join(b.dir, p.name)
			err = b.installQuorate(ctx, program)
		case p.name == against:
			program = filepath.Join(b.dir, p.name)
			err = copyProgram(b.against, program)
		case p.program != "":
			program, err = findProgram(p.program)
		}
		if err == nil && p.version != nil {
			b.report.Versions[p.name], err = versionOf(program, p.version)
		}
		if err != nil {
			missing = append(missing, err)
		}
		b.programs[p.name] = program
	}
	if len(b.series) > 0 && b.series[0].proxy != "" || len(b.series) > 1 {
		if _, err := findProgram("taskset"); err != nil {
			missing = append(missing, err)
		}
		if runtime.NumCPU() < 2 {
			missing = append(missing, errors.New("pinned runs require two CPUs; use -pinned=no"))
		}
	}
	return errors.Join(missing...)
}

// installQuorate copies or builds the quorate binary under test to path.
func (b *bench) installQuorate(ctx context.Context, path string) error {
	if b.binary != "" {
		if err := copyProgram(b.binary, path); err != nil {
			return err
		}
	} else {
		args := []string{"build", "-trimpath", "-ldflags", "-s -w", "-o", path}
		if b.profiles != nil {
			args = append(args, "-tags", "profile", "-pgo=off") // the previous profile must not influence the next one
		}
		build := exec.CommandContext(ctx, "go", append(args, "./cmd/quorate")...)
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("go build ./cmd/quorate: %w\n%s", err, out)
		}
	}
	return nil
}

func copyProgram(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o755)
}

// raiseFileLimit raises the open file limit for this process and its children, and returns the new
// limit.
func raiseFileLimit() int {
	const wanted = 65536
	for _, n := range []uint64{wanted, 0} {
		var limit syscall.Rlimit
		if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
			return 1024
		}
		limit.Max = max(limit.Max, n)
		limit.Cur = min(limit.Max, wanted)
		if syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit) == nil {
			return int(limit.Cur)
		}
	}
	return 1024
}
