package textfmt

import (
	"fmt"
	"io"
	"strings"
	"time"

	"golang.org/x/term"
)

// Progress shows what a command waits for. On a terminal that is one line, written again at
// most five times a second. Elsewhere it is a line at the start and one every ten seconds.
type Progress struct {
	w        io.Writer
	terminal bool
	last     time.Time
	open     bool
}

// NewProgress shows it on w.
func NewProgress(w io.Writer) *Progress {
	if f, ok := File(w); ok {
		w = f // a Stream would show how the line is written again
	}
	return &Progress{w: w, terminal: IsTerminal(w)}
}

// Say shows how far it is now, unless the last time was a moment ago.
func (p *Progress) Say(format string, args ...any) {
	pause := 10 * time.Second
	if p.terminal {
		pause = 200 * time.Millisecond
	}
	if !p.last.IsZero() && time.Since(p.last) < pause {
		return
	}
	p.last = time.Now()
	text := Plain(fmt.Sprintf(format, args...))
	if p.terminal {
		// A line that wraps could not be removed.
		if line, width := []rune(text), Columns(p.w); width > 0 && len(line) >= width {
			text = string(line[:width-1])
		}
		fmt.Fprintf(p.w, "\r\x1b[K%s", text)
		p.open = true
		return
	}
	fmt.Fprintln(p.w, strings.TrimSpace(text))
}

// End removes the line from a terminal.
func (p *Progress) End() {
	if p.open {
		fmt.Fprint(p.w, "\r\x1b[K")
		p.open = false
	}
}

// Columns is how many columns a terminal has, 0 if the stream is none.
func Columns(stream any) int {
	f, ok := File(stream)
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}
