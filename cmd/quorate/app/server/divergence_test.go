package server

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testenv"
)

// A replica whose state differs from the majority's stops accepting registrations, keeps serving
// traffic and writes a support bundle.
func TestDivergenceStopsRegistrations(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	dir := t.TempDir()
	var said bytes.Buffer
	s, stop := startStandalone(t, dir, &said)

	s.onDivergence(raftnode.Divergence{Index: 7, Hash: "a", Majority: "b"})
	file := filepath.Join(dir, "state-differs-7.tar.gz")
	testenv.Eventually(t, "registrations end", func() bool {
		conn, err := net.DialTimeout("tcp", s.addresses.MCMP[0], time.Second)
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	conn, err := net.Dial("tcp", s.addresses.Traffic[0])
	if err != nil {
		t.Errorf("users are not served: %v", err)
	} else {
		conn.Close()
	}
	var names []string
	testenv.Eventually(t, "a whole bundle", func() bool { names = bundleFileNames(file); return len(names) == 12 })
	for _, name := range []string{"lb1/status.json", "lb1/hashes.json", "lb1/state.snapshot", "lb1/metrics.txt", "lb1/history.tar"} {
		if !slices.Contains(names, name) {
			t.Errorf("no %s among %v", name, names)
		}
	}
	stop()
	if !strings.Contains(said.String(), `"level":"ERROR","msg":"registrations ended here"`) {
		t.Error("not logged")
	}
}

// bundleFileNames lists the files in a gzipped tar archive, or returns nil if the archive is
// incomplete.
func bundleFileNames(file string) (names []string) {
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil
	}
	for t := tar.NewReader(z); ; {
		h, err := t.Next()
		if err == io.EOF {
			return names
		}
		if err != nil {
			return nil
		}
		names = append(names, h.Name)
	}
}
