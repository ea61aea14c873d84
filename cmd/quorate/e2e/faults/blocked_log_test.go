//go:build (e2e || check) && unix

package faults

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// logPipe is a named pipe that replaces a replica's log file. Nothing reads from the pipe until the
// test calls logPipe.read.
type logPipe struct {
	file   string
	reader *os.File
}

// newLogPipe replaces the log of a replica that has not started yet with a pipe. When the test
// ends, the pipe is replaced with a regular file that holds its content.
func newLogPipe(t *testing.T, r *localcluster.Replica) *logPipe {
	t.Helper()
	testenv.Mkfifo(t, r.Log)
	reader, err := os.OpenFile(r.Log, os.O_RDONLY|syscall.O_NONBLOCK, 0) // without O_NONBLOCK, open waits for a writer
	if err != nil {
		t.Fatal(err)
	}
	p := &logPipe{r.Log, reader}
	t.Cleanup(func() {
		if r.Running() {
			if err := r.Kill(); err != nil {
				t.Error(err)
			}
		}
		text := p.read(t)
		if err := errors.Join(os.Remove(p.file), os.WriteFile(p.file, []byte(text), 0o600), reader.Close()); err != nil {
			t.Error(err)
		}
	})
	return p
}

// fill writes to the pipe until it is completely full.
func (p *logPipe) fill(t *testing.T) {
	t.Helper()
	pipe, err := syscall.Open(p.file, syscall.O_WRONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(pipe)
	for size := 4096; size > 0; {
		_, err := syscall.Write(pipe, []byte(strings.Repeat("\n", size)))
		switch {
		case errors.Is(err, syscall.EAGAIN):
			size /= 2
		case err != nil:
			t.Fatal(err)
		}
	}
}

// read drains the pipe until the replica exits.
func (p *logPipe) read(t *testing.T) string {
	t.Helper()
	text, err := io.ReadAll(p.reader)
	if err != nil {
		t.Error(err)
	}
	return string(text)
}

// While the reader of the replicas' logs is blocked, workers still register, every replica routes
// by the committed state, and a replica shuts down gracefully. The buffered lines appear as soon as
// the log is read again.
func TestBlockedLogDoesNotStallReplica(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{})
	var logs []*logPipe
	for _, r := range c.Replicas {
		logs = append(logs, newLogPipe(t, r))
	}
	c.StartAll()
	ports := e2ekit.StartStubWorkers(t, 3)
	for i, r := range c.Replicas {
		logs[i].fill(t)
		name, path := fmt.Sprintf("w%d", i), fmt.Sprintf("/app%d", i)
		e2ekit.MustSendMCMP(t, r.MCMP, "CONFIG", "/", e2ekit.ConfigBody(name, ports[i]))
		e2ekit.MustSendMCMP(t, r.MCMP, "ENABLE-APP", "/", e2ekit.AppBody(name, path))
		e2ekit.MustSendMCMP(t, r.MCMP, "STATUS", "/", e2ekit.StatusBody(name, 100))
	}
	routed := func(path string, want int) {
		t.Helper()
		for _, r := range c.Replicas {
			e2ekit.WaitFor(t, e2ekit.Timeout, fmt.Sprintf("%d for %s at %s", want, path, r.Name), func() error {
				status, _, err := e2ekit.Get(r.Traffic, path+"/", "")
				if err == nil && status != want {
					err = fmt.Errorf("%d", status)
				}
				return err
			})
		}
	}
	for i := range c.Replicas {
		routed(fmt.Sprintf("/app%d", i), 200)
	}
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "REMOVE-APP", "/*", "JVMRoute=w1")
	routed("/app1", 404)

	follower := c.FollowerIndex()
	began := time.Now()
	c.StopReplica(follower)
	t.Logf("figure: with a log that nobody reads, an orderly stop took %s", time.Since(began).Round(time.Millisecond))

	i := c.FollowerIndex()
	read := make(chan string, 1)
	go func() { read <- logs[i].read(t) }()
	c.StopReplica(i)
	text := <-read
	at := 0
	for _, message := range []string{"ready", "worker registered", "worker removed", "stopped"} {
		next := strings.Index(text[at:], `"msg":"`+message+`"`)
		if next < 0 {
			t.Fatalf("%s: no line %q after the others:\n%s", c.Replicas[i].Name, message, strings.TrimLeft(text, "\n"))
		}
		at += next
	}
	if strings.Contains(text, `"msg":"log lines dropped"`) {
		t.Error("lines were dropped, although the buffer had room")
	}
}

// A second signal terminates a replica immediately. The replica logs this if the log is being read,
// and exits even if the log is blocked.
func TestSecondSignalExitsImmediately(t *testing.T) {
	t.Parallel()
	for _, hangs := range []bool{false, true} {
		c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"replica.ready_delay=1h"}})
		r := c.Replicas[0]
		log := newLogPipe(t, r)
		c.StartAll()
		if hangs {
			log.fill(t)
		}
		c.Must(r.Process().Signal(syscall.SIGTERM))
		e2ekit.WaitFor(t, e2ekit.Timeout, "the orderly stop to begin", func() error {
			s, err := c.TryStatus(0)
			if err == nil && s.Replica.Ready {
				err = errors.New("it is ready")
			}
			return err
		})
		c.Must(r.Process().Signal(syscall.SIGTERM))
		select {
		case <-r.Process().Ended():
		case <-time.After(e2ekit.Timeout):
			t.Fatalf("log hangs %v: the process did not end", hangs)
		}
		if code := r.Process().State().ExitCode(); code != 1 {
			t.Errorf("log hangs %v: exit code %d", hangs, code)
		}
		if text := log.read(t); !hangs && !strings.Contains(text, `"msg":"stopped immediately"`) {
			t.Errorf("the log does not say why it ended:\n%s", text)
		}
	}
}

// A replica that fails to start exits even if its error message cannot be written.
func TestFatalErrorExitsDespiteBlockedLog(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	r := c.Replicas[0]
	log := newLogPipe(t, r)
	log.fill(t)
	c.WriteFile(r.Dir, "a file, not a folder")
	c.StartReplica(0)
	select {
	case <-r.Process().Ended():
	case <-time.After(e2ekit.Timeout):
		t.Fatal("the process did not end")
	}
	if code := r.Process().State().ExitCode(); code == 0 {
		t.Error("exit code 0")
	}
}

func TestSIGUSR1ReopensLogs(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	file := c.Replicas[0].AccessLog
	c.Must(os.Rename(file, file+".1"))
	c.SignalReplica(syscall.SIGUSR1)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the new access log", func() error {
		_, err := os.Stat(file)
		return err
	})
}
