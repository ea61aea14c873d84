package localcluster

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
)

// Replica is a restartable quorate process with fixed files and addresses.
type Replica struct {
	Name, Dir, File, Log, AccessLog       string // Dir is the data directory, and File the configuration file
	Traffic, MCMP, Admin, Cluster, Gossip string // listen addresses

	TCP map[string]string // the addresses of the TCP listeners, by balancer

	AdvertisedHost string // set by a Network; if empty, the listen addresses are advertised unchanged

	// Command, if set, can modify the command before each start.
	Command func(*exec.Cmd)

	cluster *Cluster
	process atomic.Pointer[Process]
}

// Start starts the replica without waiting until it is ready.
func (r *Replica) Start() error {
	args := []string{"serve", "--config", r.File}
	for _, kv := range r.cluster.Set {
		args = append(args, "--set", kv)
	}
	cmd := exec.Command(r.cluster.Program, args...)
	if r.Command != nil {
		r.Command(cmd)
	}
	p, err := Start(cmd, r.Log)
	if err != nil {
		return fmt.Errorf("start %s: %w", r.Name, err)
	}
	r.process.Store(p)
	return nil
}

// RestartInPlace runs `quorate restart`, and follows the new process.
func (r *Replica) RestartInPlace() error {
	return r.Process().Replace(func() (int, error) {
		code, stdout, stderr, err := r.Run("restart", "-o", "json")
		if err == nil && code != 0 && code != 3 { // 3 is a success after which the file's shared settings differ
			err = fmt.Errorf("%s: exit code %d: %s", r.Name, code, stderr)
		}
		var restart api.Restart
		if err == nil {
			err = json.Unmarshal([]byte(stdout), &restart)
		}
		return restart.PID, err
	})
}

// AdvertisedAddress converts a listen address to the address that the other replicas use.
func (r *Replica) AdvertisedAddress(address string) string {
	if r.AdvertisedHost == "" {
		return address
	}
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort(r.AdvertisedHost, port)
}

// Process returns the most recently started process, or nil before the first start.
func (r *Replica) Process() *Process { return r.process.Load() }

// PID returns the ID of the replica's most recent process.
func (r *Replica) PID() int { return r.Process().PID() }

// Running reports whether the replica has a running process.
func (r *Replica) Running() bool {
	p := r.Process()
	return p != nil && p.Running()
}

// Kill sends SIGKILL and waits for the process to exit.
func (r *Replica) Kill() error { return r.stopWith((*Process).Kill) }

// Stop shuts the replica down gracefully: it transfers leadership and completes in-flight requests.
func (r *Replica) Stop(limit time.Duration) error {
	return r.stopWith(func(p *Process) error { return p.Stop(limit) })
}

func (r *Replica) stopWith(how func(*Process) error) error {
	p := r.Process()
	if p == nil {
		return fmt.Errorf("%s was never started", r.Name)
	}
	defer controlClient.CloseIdleConnections()
	if err := how(p); err != nil {
		return fmt.Errorf("%s: %w", r.Name, err)
	}
	return nil
}

// Said returns up to the given number of lines from the end of the replica's log.
func (r *Replica) Said(lines int) string { return lastLines(r.Log, lines) }

// LogLines returns the log records with the given message, from all runs of the replica. The log
// format must be JSON.
func (r *Replica) LogLines(message string) (lines []map[string]any, err error) {
	f, err := os.Open(r.Log)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	scan := bufio.NewScanner(f)
	scan.Buffer(nil, 1<<20)
	for scan.Scan() {
		line := map[string]any{}
		if json.Unmarshal(scan.Bytes(), &line) == nil && line["msg"] == message {
			lines = append(lines, line)
		}
	}
	return lines, scan.Err()
}

// Errors returns the log lines, from all runs of the replica, that report an error, a panic or a
// data race.
func (r *Replica) Errors() (lines []string, err error) {
	text, err := os.ReadFile(r.Log)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil // the replica was never started
	}
	for line := range bytes.Lines(text) {
		for _, bad := range []string{"DATA RACE", "panic: ", "fatal error: ", `"level":"ERROR"`, " level=ERROR "} {
			if bytes.Contains(line, []byte(bad)) {
				lines = append(lines, string(bytes.TrimSpace(line)))
				break
			}
		}
	}
	return lines, err
}

func (r *Replica) checkHealthy(ctx context.Context) error {
	s, err := r.Status(ctx)
	switch {
	case err != nil:
		return err
	case !s.Replica.Ready:
		return errors.New("not ready")
	case s.Cluster.Leader == "" || slices.ContainsFunc(s.Problems, isClusterProblem):
		return errors.New("not healthy: " + Problems(s.Problems))
	case s.Cluster.Voters != s.Cluster.WantedVoters:
		return fmt.Errorf("%d of %d voters", s.Cluster.Voters, s.Cluster.WantedVoters)
	}
	return nil
}

// isClusterProblem reports whether a problem concerns the cluster itself. Worker problems are
// excluded, because workers may be down on purpose.
func isClusterProblem(p api.Problem) bool {
	return problem.Hinders(p.Code)
}
