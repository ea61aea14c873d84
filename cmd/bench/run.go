//go:build linux

package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/test/buildcache"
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
	rsaCert  certificate
	report   Report
}

// series is an assignment of CPUs to processes.
type series struct {
	name    string
	proxy   string // CPUs of the proxy; empty for all
	load    string // CPUs of the workers and the load generator
	threads int
}

const (
	pinned   = "pinned"
	unpinned = "unpinned"
)

func unpinnedSeries() series { return series{unpinned, "", "", runtime.NumCPU()} }

// run measures the selected scenarios, and saves the results after each one.
func (b *bench) run(ctx context.Context) error {
	for _, s := range b.series {
		for _, sc := range b.scenarios {
			if s != b.series[0] && !sc.main {
				continue
			}
			s := s
			if sc.allCPUs {
				s = unpinnedSeries()
			}
			out := b.runScenario(ctx, s, sc)
			if err := ctx.Err(); err != nil {
				return err
			}
			out.print(b.out)
			b.report.record(out)
			if b.json != "" {
				if err := b.report.writeJSON(b.json); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// roundsFor returns how often a proxy is measured in a scenario, which may be never.
func (b *bench) roundsFor(s series, sc *scenario, p *peer) int {
	slow := p.slow && sc.packet == 0 // for AJP, httpd is the best peer
	switch {
	case !sc.includesPeer(p), slow && s != b.series[0]:
		return 0
	case sc.kind() == kindIdle:
		return 1 // only a fresh process shows how much memory the connections add
	case slow:
		return min(briefRounds, cmp.Or(b.rounds, briefRounds))
	case s != b.series[0] && !sc.allCPUs:
		return cmp.Or(b.rounds, briefRounds)
	}
	return cmp.Or(b.rounds, sc.rounds, defaultRounds)
}

// runScenario measures all proxies in turn, round by round.
func (b *bench) runScenario(ctx context.Context, s series, sc *scenario) (out *Outcome) {
	out = &Outcome{Scenario: sc.name, Title: sc.title, Kind: sc.kind(), Series: s.name}
	fmt.Fprintf(b.out, "\n%s (%s)\n", sc.title, s.name)
	if sc.trio {
		if err := b.measureTrios(ctx, s, sc, out); err != nil {
			out.Err = err.Error()
		}
		return out
	}
	if sc.uneven != nil {
		if err := b.measureUneven(ctx, s, sc, out); err != nil {
			out.Err = err.Error()
		}
		return out
	}
	origin, workers, err := b.startOrigin(s, sc)
	if err != nil {
		out.Err = err.Error()
		return out
	}
	defer func() {
		if output := origin.stop(); output != "" && ctx.Err() == nil {
			out.Err = "the workers reported: " + output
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
			out.Cells[i].LogLine = r.logLine
		}
		err := checkLogSizes(out.Cells)
		if !sc.job.isCached() { // there the peers use their fastest level, which only counts against quorate
			err = errors.Join(err, checkCompression(out.Cells))
		}
		if err != nil {
			out.Err = err.Error()
		}
	}()
	set := b.setupFor(s, sc, workers)
	rounds := 0
	for _, p := range b.peers {
		n := b.roundsFor(s, sc, p)
		if n == 0 {
			continue
		}
		rounds = max(rounds, n)
		cell := &Cell{Peer: p.name}
		r, err := b.startProxy(ctx, p, set, s.proxy)
		if err == nil && sc.job.usesTLS() {
			err = r.checkTLS(ctx, b.certFor(sc).der)
		}
		if err != nil {
			cell.Err = err.Error()
		}
		if err == nil && sc.settle > 0 && p.name == "quorate" {
			b.measureRound(ctx, s, sc, r, cell)
			cell.Rounds = nil
			_ = syncutil.Sleep(ctx, sc.settle) // the rounds check ctx
		}
		proxies, out.Cells = append(proxies, r), append(out.Cells, cell)
	}
	others := measureOtherCPU()
	defer func() { out.Others = others() }()
	for round := 0; round < rounds && (b.rounds > 0 || !out.isPrecise()); round++ {
		for turn := range proxies {
			i := (round + turn) % len(proxies) // rotate the order, so that no proxy is always first
			if out.Cells[i].Err == "" && ctx.Err() == nil && round < b.roundsFor(s, sc, proxies[i].peer) {
				b.measureRound(ctx, s, sc, proxies[i], out.Cells[i])
			}
		}
	}
	return out
}

func (b *bench) certFor(sc *scenario) certificate {
	if sc.rsa {
		return b.rsaCert
	}
	return b.cert
}

// setupFor returns the settings of a scenario that are the same for all proxies.
func (b *bench) setupFor(s series, sc *scenario, workers []worker) setup {
	cert := b.certFor(sc)
	return setup{
		Cert: cert.cert, Key: cert.key, PEM: cert.both,
		ManyFiles: sc.job.Path == pathFiles, WorkerTLS: sc.kind() == kindReuse, Upload: sc.kind() == kindUpload,
		Threads: s.threads, Connections: b.files/2 - 1500, Files: b.files,
		Groups: groupsOf(workers, sc.table), Table: sc.table, Packet: sc.packet, Hosts: sc.job.Hosts,
		Static: sc.job.isStatic(), Gzip: sc.job.Path == pathPage, Siblings: sc.job.Path == pathScript,
		CompressedVisit: sc.job.Path == pathVisit && sc.job.Gzip, PlainVisit: sc.name == plainVisitScenario,
		Cache: sc.job.isCached(), CompressedCache: sc.job.isCached() && sc.job.Gzip,
		Limited: sc.name == limitedScenario, Zoned: sc.name == zonedScenario,
		ManySites: sc.name == sitesScenario, TCP: sc.tcp,
		FixedRate: sc.job.Rate > 0, GRPC: sc.job.Path == pathCall,
		Idle: sc.kind() == kindIdle, LargeBody: len(wantBody(sc.job.Path)) >= bodyPage || sc.job.Path == pathBrowser || sc.job.Path == pathVisit,
	}
}

// jobFor returns the load of a scenario for one proxy, without its duration.
func (b *bench) jobFor(sc *scenario, r *proxyProcess) Job {
	j := sc.job
	j.PID, j.Cookies, j.CA = r.process.PID(), r.cookies, b.certFor(sc).der
	j.First = r.wantLogLines
	j.Address, j.Worker = r.address(), r.setup.Groups[0].Workers[0].HTTPAddress
	if sc.job.usesTLS() {
		j.Address = loopbackAddress(r.setup.PortTLS)
	}
	return j
}

// measureRound runs one load on one proxy and adds the result to cell.
func (b *bench) measureRound(ctx context.Context, s series, sc *scenario, r *proxyProcess, cell *Cell) {
	j := b.jobFor(sc, r)
	j.Warm, j.Measure = b.duration/4, b.duration
	switch sc.kind() {
	case kindLatency:
		j.Measure *= 2 // p99 needs more samples than an average
	case kindIdle:
		j.Warm, j.Measure = b.settle, idleWindow
		j.Idle = min(b.connections, r.setup.Connections-2*j.Clients) // stay within the open file limit
	}
	j.Warm, j.Measure = max(j.Warm, sc.warm), max(j.Measure, sc.measure)
	profiled := b.profiles.startProfile(ctx, sc, r, j.Measure)
	load := func() Result { return b.runJob(ctx, j, s.load) }
	var res Result
	if j.Burst {
		res = probeDuring(ctx, &j, load)
	} else {
		res = load()
	}
	if err := profiled(); err != nil && res.Err == "" {
		res.Err = err.Error()
	}
	if res.Err == "" && ctx.Err() != nil {
		res.Err = ctx.Err().Error()
	}
	isLoggedPerRequest := !sc.tcp || j.NewConn
	if j.Path != pathEcho && isLoggedPerRequest {
		r.wantLogLines += res.Total
	}
	if res.Err != "" {
		cell.Err = fmt.Sprintf("round %d: %s", len(cell.Rounds)+1, res.Err)
		return
	}
	cell.Rounds = append(cell.Rounds, res)
}

// origin is the child process that runs the workers.
type origin struct {
	process  *exec.Cmd
	in       io.Closer
	errorLog string // path of the file with its error output
}

func (b *bench) startOrigin(s series, sc *scenario) (*origin, []worker, error) {
	cfg := originConfig{Packet: sc.packet, Delay: sc.delay, Upload: sc.kind() == kindUpload}
	if sc.table {
		cfg.More = 996
	}
	if sc.kind() == kindReuse {
		cfg.PEM = b.cert.both
	}
	argument, err := json.Marshal(cfg)
	if err != nil {
		return nil, nil, err
	}
	argv := onCPUs(s.load, b.self, "origin", string(argument))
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
	if b.rsaCert, err = newRSACertificate(b.dir); err != nil {
		return err
	}
	b.files = raiseFileLimit()
	b.programs = make(map[string]string)
	var missing []error
	for _, p := range b.peers {
		program := b.self
		switch {
		case p.name == "quorate":
			program = filepath.Join(b.dir, p.name)
			err = b.installQuorate(ctx, program)
		case p.name == against:
			program = filepath.Join(b.dir, p.name)
			err = b.installAgainst(ctx, program)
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
	if b.series[0].name == pinned {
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
		switch {
		case b.profiles != nil: // without PGO, because the previous profile must not influence the next one
			args = append(args, "-tags", "profile")
		case b.baseline != "": // with symbols, and without PGO, with which a rename would change the counts
			args = append(args, "-pgo=off", costLinkerFlags)
		default:
			args = append(args, "-pgo=cmd/quorate/cpu.pgo")
		}
		build := exec.CommandContext(ctx, "go", append(args, "./cmd/quorate")...)
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("go build ./cmd/quorate: %w\n%s", err, out)
		}
	}
	return nil
}

// installAgainst copies the second quorate binary to path. With -cost, that is the baseline commit,
// built like the binary under test.
func (b *bench) installAgainst(ctx context.Context, path string) error {
	if b.baseline == "" {
		return copyProgram(b.against, path)
	}
	binary, err := buildcache.Commit(ctx, b.baseline, costLinkerFlags)
	if err != nil {
		return err
	}
	return copyProgram(binary, path)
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
