package output

import (
	"bytes"
	"cmp"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/term"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/textfmt"
)

// WithPager calls the print function with a writer for long output. Text output that does not fit
// the terminal is piped through $PAGER. With --follow the pager is not used, because the output
// never ends.
func (s *Streams) WithPager(follow bool, print func(io.Writer) error) error {
	f, ok := textfmt.File(s.Stdout)
	program := strings.Fields(cmp.Or(os.Getenv("PAGER"), "less"))
	hasPager := len(program) > 0 && program[0] != "cat"
	wantsPager := !follow && !s.NoPager && s.Format != "json"
	if !ok || !hasPager || !wantsPager {
		return print(s.Stdout)
	}
	_, height, err := term.GetSize(int(f.Fd()))
	if err != nil { // not a terminal
		return print(s.Stdout)
	}
	p := &pager{terminal: f, program: program, height: height}
	err = print(&textfmt.Stream{Writer: p})
	p.close()
	if oserr.Is(err, syscall.EPIPE) { // the user quit the pager early
		return nil
	}
	return err
}

// pager buffers output until it exceeds the height of the terminal, and then starts the pager
// program.
type pager struct {
	terminal *os.File
	program  []string // the command and its arguments
	height   int
	buf      bytes.Buffer
	cmd      *exec.Cmd
	to       io.WriteCloser // nil while buffering; then the pager's stdin, or the terminal if the pager failed to start
}

func (p *pager) Write(b []byte) (int, error) {
	if p.to != nil {
		return p.to.Write(b)
	}
	p.buf.Write(b)
	if bytes.Count(p.buf.Bytes(), []byte("\n")) >= p.height {
		p.start()
		if _, err := p.buf.WriteTo(p.to); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func (p *pager) start() {
	cmd := exec.Command(p.program[0], p.program[1:]...)
	cmd.Stdout, cmd.Stderr = p.terminal, os.Stderr
	if os.Getenv("LESS") == "" {
		cmd.Env = append(os.Environ(), "LESS=FRX") // as git does: pass colours through and leave the text on the screen
	}
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		p.to = p.terminal
		return
	}
	p.cmd, p.to = cmd, in
}

func (p *pager) close() {
	if p.to == nil {
		p.buf.WriteTo(p.terminal)
	}
	if p.cmd != nil {
		p.to.Close()
		p.cmd.Wait()
	}
}
