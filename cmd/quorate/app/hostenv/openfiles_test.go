package hostenv

import (
	"log/slog"
	"strings"
	"testing"
)

// For every open file limit, ConnectionsFor allows only as many connections as fit within it.
func TestConnectionsForFiles(t *testing.T) {
	if n := FilesFor(20000); n != 41000 {
		t.Errorf("20000 connections need %d", n)
	}
	for files, want := range map[uint64]int{
		41000: 20000, 65536: 32268, 20000: 9500, 4096: 1548, 1024: 384, 600: 225, 256: 96, 8: 3, 2: 1, 0: 1, 1 << 63: 1<<31 - 1,
	} {
		if got := ConnectionsFor(files); got != want {
			t.Errorf("%d files carry %d connections, want %d", files, got, want)
		}
		if n := ConnectionsFor(files); n > 1 && n < 1<<31-1 && uint64(2*n) > files {
			t.Errorf("%d files cannot carry %d connections and their workers'", files, n)
		}
	}
}

func TestTCPListenerLeavesFilesToHTTPAndOtherListeners(t *testing.T) {
	for _, c := range []struct{ possible, listeners, each, all int }{
		{1, 2, 1, 1},
		{384, 1, 192, 192},
		{384, 5, 96, 192},
		{4000, 3, 2800, 3000},
		{32000, 10, 27100, 28000},
	} {
		if each, all := tcpShareOf(c.possible, c.listeners); each != c.each || all != c.all {
			t.Errorf("%+v: got %d and %d", c, each, all)
		}
	}
}

func TestTCPLimitIsLoweredWithAWarning(t *testing.T) {
	files, err := OpenFiles()
	if err != nil {
		t.Fatal(err)
	}
	share, _ := tcpShareOf(ConnectionsFor(files), 3)
	for configured, want := range map[int]int{0: share, 1: 1, share: share, share + 1: share} {
		var logs strings.Builder
		got, _ := TCPConnections(configured, 3, slog.New(slog.NewTextHandler(&logs, nil)))
		if isWarned := logs.Len() > 0; got != want || isWarned != (configured > share) {
			t.Errorf("a limit of %d becomes %d, want %d; logged %q", configured, got, want, &logs)
		}
	}
}
