package cli

import (
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

func TestOnlyLongTextOnATerminalIsPaged(t *testing.T) {
	const height = 3
	const upperCase = "tr a-z A-Z"
	for _, c := range []struct {
		name, pager string
		g           cmdutil.Globals
		follow      bool
		lines       int
		want        string
	}{
		{name: "a full screen", pager: upperCase, lines: height, want: "LINE"},
		{name: "more than a screen", pager: upperCase, lines: height + 2, want: "LINE"},
		{name: "less than a screen", pager: upperCase, lines: height - 1, want: "line"},
		{name: "--follow", pager: upperCase, follow: true, lines: height, want: "line"},
		{name: "--no-pager", pager: upperCase, g: cmdutil.Globals{NoPager: true}, lines: height, want: "line"},
		{name: "JSON", pager: upperCase, g: cmdutil.Globals{Format: "json"}, lines: height, want: "line"},
		{name: "cat disables it", pager: "cat -n", lines: height, want: "line"},
		{name: "a blank name", pager: " ", lines: height, want: "line"},
		{name: "a missing program", pager: "/nonexistent/pager", lines: height, want: "line"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("PAGER", c.pager)
			screen, stdout := openTerminal(t)
			if err := unix.IoctlSetWinsize(int(stdout.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: height, Col: 80}); err != nil {
				t.Fatal(err)
			}
			c.g.Stdout = stdout
			err := c.g.WithPager(c.follow, func(w io.Writer) error {
				for range c.lines {
					if _, err := io.WriteString(w, "line\n"); err != nil {
						return err
					}
				}
				return nil
			})
			stdout.Close()
			shown, _ := io.ReadAll(screen) // a closed terminal ends with an error
			if want := strings.Repeat(c.want+"\r\n", c.lines); err != nil || string(shown) != want {
				t.Errorf("the screen shows %q, want %q (%v)", shown, want, err)
			}
		})
	}
}

func TestColourNeedsATerminalThatWantsIt(t *testing.T) {
	_, terminal := openTerminal(t)
	file, err := os.Create(t.TempDir() + "/output")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, c := range []struct {
		name          string
		g             cmdutil.Globals
		noColor, term string
		want          bool
	}{
		{name: "a terminal", g: cmdutil.Globals{Stdout: terminal}, want: true},
		{name: "a file", g: cmdutil.Globals{Stdout: file}},
		{name: "--no-color", g: cmdutil.Globals{Stdout: terminal, NoColor: true}},
		{name: "NO_COLOR", g: cmdutil.Globals{Stdout: terminal}, noColor: "1"},
		{name: "a dumb terminal", g: cmdutil.Globals{Stdout: terminal}, term: "dumb"},
	} {
		t.Setenv("NO_COLOR", c.noColor)
		t.Setenv("TERM", c.term)
		if got := bool(c.g.ColourMode()); got != c.want {
			t.Errorf("%s: colour is %t", c.name, got)
		}
	}
}
