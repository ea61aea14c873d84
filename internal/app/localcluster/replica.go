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

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/problem"
)

// Replica is one quorate process after the other, with the same files and addresses.
type Replica struct {
	Name, Dir, File, Log, AccessLog       string // Dir is its data, File its configuration
	Traffic, MCMP, Admin, Cluster, Gossip string // addresses

	// Command, if set, changes the command of each start.
	Command func(*exec.Cmd)

	cluster *Cluster
	host    string // at which the other replicas reach it; "": that of its addresses
	process atomic.Pointer[Process]
}

// Start starts the replica. It does not wait until it is ready.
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

// reached is an address of the replica as the others know it.
func (r *Replica) reached(address string) string {
	if r.host == "" {
		return address
	}
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort(r.host, port)
}

// Process is that of the last start, nil before the first one.
func (r *Replica) Process() *Process { return r.process.Load() }

// PID is the number of its process.
func (r *Replica) PID() int { return r.Process().PID() }

// Running says whether the replica was started and its process has not ended.
func (r *Replica) Running() bool {
	p := r.Process()
	return p != nil && p.Running()
}

// Kill is kill -9, and waits for the end.
func (r *Replica) Kill() error { return r.end((*Process).Kill) }

// Stop ends the replica in order: it hands over leadership and lets its users finish.
func (r *Replica) Stop(limit time.Duration) error {
	return r.end(func(p *Process) error { return p.Stop(limit) })
}

func (r *Replica) end(how func(*Process) error) error {
	p := r.Process()
	if p == nil {
		return fmt.Errorf("%s was never started", r.Name)
	}
	defer asker.CloseIdleConnections()
	if err := how(p); err != nil {
		return fmt.Errorf("%s: %w", r.Name, err)
	}
	return nil
}

// Said is the last lines of its log, at most so many.
func (r *Replica) Said(lines int) string { return lastLines(r.Log, lines) }

// LogLines are the lines of its log with this message, from all its starts. The log must be
// in JSON.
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

// Errors are the lines of its log, from all its starts, that tell of an error that a person
// must act on, of a panic or of a data race.
func (r *Replica) Errors() (lines []string, err error) {
	text, err := os.ReadFile(r.Log)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil // it was never started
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

func (r *Replica) healthy(ctx context.Context) error {
	s, err := r.Status(ctx)
	switch {
	case err != nil:
		return err
	case !s.Replica.Ready:
		return errors.New("not ready")
	case s.Cluster.Leader == "" || slices.ContainsFunc(s.Problems, ofReplicas):
		return errors.New("not healthy: " + Problems(s.Problems))
	case s.Cluster.Voters != s.Cluster.WantedVoters:
		return fmt.Errorf("%d of %d voters", s.Cluster.Voters, s.Cluster.WantedVoters)
	}
	return nil
}

// ofReplicas says whether a problem is one of the cluster itself. Workers may be down on purpose.
func ofReplicas(p admin.Problem) bool {
	return problem.Hinders(p.Code)
}
