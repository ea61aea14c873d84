package textfmt

import (
	"strings"
	"testing"
)

// A second Print omits the header row and keeps the column widths of the first.
func TestTableInPieces(t *testing.T) {
	table := Table{Head: []string{"WORKER", "LOAD", "STATUS"}, Right: map[string]bool{"LOAD": true}}
	table.Add("app-10", "100", Colour(true).Green("up"))
	table.Note("a note that is " + strings.Repeat("very ", 14) + "long")
	var b strings.Builder
	table.Print(&b)
	if table.Len() != 0 {
		t.Errorf("%d rows are left", table.Len())
	}
	table.Add("w1", "-1", "")
	table.Print(&b)
	const want = `WORKER  LOAD  STATUS
app-10   100  up
        a note that is very very very very very very very very very very very
        very very very long
w1        -1
`
	if got := strings.NewReplacer("\x1b[32m", "", "\x1b[0m", "").Replace(b.String()); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// A last cell that does not fit the terminal is printed below its row.
func TestTableOnATerminal(t *testing.T) {
	table := Table{Head: []string{"OP", "DETAIL"}, Width: 40}
	table.Add("LOST", "replica lb2")
	table.Add("LOST", "replica lb2: http2: client connection lost")
	var b strings.Builder
	table.Print(&b)
	const want = `OP    DETAIL
LOST  replica lb2
LOST
        replica lb2: http2: client
        connection lost
`
	if b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", b.String(), want)
	}
}

// One long name does not widen every row.
func TestTableWithALongName(t *testing.T) {
	long := strings.Repeat("ä", 1024)
	table := Table{Head: []string{"WORKER", "STATUS", "WHY"}}
	table.Add(long, Colour(true).Green("up"), long)
	table.Add("w1", "up", "")
	var b strings.Builder
	table.Print(&b)
	lines := strings.Split(b.String(), "\n")
	if want := strings.Repeat("ä", 63) + "…  \x1b[32mup\x1b[0m      " + long; lines[1] != want {
		t.Errorf("got\n%s\nwant\n%s", lines[1], want)
	}
	if want := "w1" + strings.Repeat(" ", 64) + "up"; lines[2] != want {
		t.Errorf("got\n%s\nwant\n%s", lines[2], want)
	}
}

func TestSizeUsesBinaryUnits(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 14541: "14.2 KiB", 41 << 20: "41.0 MiB", 3 << 40: "3.0 TiB", 5 << 50: "5120.0 TiB"} {
		if got := Size(n); got != want {
			t.Errorf("%d: %s, want %s", n, got, want)
		}
	}
}
