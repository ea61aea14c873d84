package cli

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/quorate/quorate/internal/base/textfmt"
)

func (g *globals) pagerFlag(c *cobra.Command) {
	c.Flags().BoolVar(&g.noPager, "no-pager", false, "do not pipe long output through $PAGER")
}

// paged lets print write a long answer. On a terminal, an answer that does not fit goes to
// $PAGER, except with --follow, because that has no end.
func (g *globals) paged(follow bool, print func(io.Writer) error) error {
	f, ok := textfmt.File(g.stdout)
	program := strings.Fields(envOr("PAGER", "less"))
	if !ok || follow || g.noPager || g.output == "json" || len(program) == 0 || program[0] == "cat" {
		return print(g.stdout)
	}
	_, height, err := term.GetSize(int(f.Fd()))
	if err != nil { // no terminal
		return print(g.stdout)
	}
	p := &pager{terminal: f, program: program, height: height}
	err = print(&textfmt.Stream{Writer: p})
	p.close()
	if errors.Is(err, syscall.EPIPE) { // the user has left the pager before the end
		return nil
	}
	return err
}

// pager holds the text back until there is more than fits the terminal. Then it starts the
// program.
type pager struct {
	terminal *os.File
	program  []string // with its arguments
	height   int
	held     bytes.Buffer
	cmd      *exec.Cmd
	to       io.WriteCloser // once the program runs, or could not be started
}

func (p *pager) Write(b []byte) (int, error) {
	if p.to != nil {
		return p.to.Write(b)
	}
	p.held.Write(b)
	if bytes.Count(p.held.Bytes(), []byte("\n")) >= p.height {
		p.start()
		if _, err := p.held.WriteTo(p.to); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func (p *pager) start() {
	cmd := exec.Command(p.program[0], p.program[1:]...)
	cmd.Stdout, cmd.Stderr = p.terminal, os.Stderr
	if os.Getenv("LESS") == "" {
		cmd.Env = append(os.Environ(), "LESS=FRX") // as git does: colours, and the text stays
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
		p.held.WriteTo(p.terminal)
	}
	if p.cmd != nil {
		p.to.Close()
		p.cmd.Wait()
	}
}
