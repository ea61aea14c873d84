package textfmt

import (
	"fmt"
	"io"
	"strings"
	"time"

	"golang.org/x/term"
)

// A Progress displays what a command is waiting for. On a terminal it redraws one line at most five
// times per second. Otherwise it prints a line at the start and then every ten seconds.
type Progress struct {
	w        io.Writer
	terminal bool
	last     time.Time
	open     bool
}

// NewProgress returns a Progress that writes to w.
func NewProgress(w io.Writer) *Progress {
	if f, ok := File(w); ok {
		w = f // bypass the Stream wrapper, which would escape the terminal control sequences
	}
	return &Progress{w: w, terminal: IsTerminal(w)}
}

// Say displays a progress message, unless the previous one is too recent.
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
		// Truncate the line, because a wrapped line could not be erased.
		if line, width := []rune(text), Columns(p.w); width > 0 && len(line) >= width {
			text = string(line[:width-1])
		}
		fmt.Fprintf(p.w, "\r\x1b[K%s", text)
		p.open = true
		return
	}
	fmt.Fprintln(p.w, strings.TrimSpace(text))
}

// End erases the progress line from a terminal.
func (p *Progress) End() {
	if p.open {
		fmt.Fprint(p.w, "\r\x1b[K")
		p.open = false
	}
}

// Columns returns the width of the terminal, or 0 if stream is not a terminal.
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
