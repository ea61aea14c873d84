package deploy

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// A rollScript is the operator's command that updates one worker.
type rollScript struct {
	command []string
	timeout time.Duration // 0 means none
	output  io.Writer
}

func (s *rollScript) run(ctx context.Context, w api.RollWorker, path string) error {
	if s.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, s.timeout, errors.New("not done after "+textfmt.Duration(s.timeout)+" (--command-timeout)"))
		defer cancel()
	}
	c := exec.CommandContext(ctx, s.command[0], s.command[1:]...)
	c.Env = append(os.Environ(), "QUORATE_WORKER="+w.Route, "QUORATE_WORKER_HOST="+w.Host, "QUORATE_WORKER_PORT="+strconv.Itoa(w.Port), "QUORATE_CONTEXT="+path)
	c.Stdout, c.Stderr = s.output, s.output
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
	c.WaitDelay = 10 * time.Second
	err := c.Run()
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay): // a server that the command has started still has the output open
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		err = context.Cause(ctx)
	case ctx.Err() != nil:
		err = ctx.Err()
	}
	return fmt.Errorf("%s: %s: %w", w.Route, s.command[0], err)
}

// digests identifies the command line, and the content of the archives among its arguments. The cluster
// stores only these digests, because a command line can have secrets.
func (s *rollScript) digests() (line, archives string) {
	const format = "%.8x"
	content, found := sha256.New(), false
	for _, argument := range s.command[1:] {
		found = copyIfBinary(content, argument) || found
	}
	if found {
		archives = fmt.Sprintf(format, content.Sum(nil))
	}
	return fmt.Sprintf(format, sha256.Sum256([]byte(strings.Join(s.command, "\x00")))), archives
}

// copyIfBinary copies a regular file that is not text, such as a WAR file, and reports whether it did.
// Correcting a script does not change the version that it has deployed.
func copyIfBinary(to io.Writer, name string) bool {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	in := bufio.NewReader(f)
	start, _ := in.Peek(in.Size()) // a shorter file is no error
	if !bytes.Contains(start, []byte{0}) {
		return false
	}
	_, err = io.Copy(to, in)
	return err == nil
}

// commandOutput returns the writer through which several commands can write to stderr.
func commandOutput(stderr io.Writer) io.Writer {
	if f, ok := textfmt.File(stderr); ok {
		return f
	}
	return &lockedWriter{w: stderr}
}

type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}
