package server

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/testutil/testenv"
	"github.com/quorate/quorate/raftnode"
)

// A replica whose state differs from the majority's stops accepting registrations, keeps serving
// traffic and writes a support bundle.
func TestDivergenceStopsRegistrations(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	dir := t.TempDir()
	conf, err := config.Load(config.Source{Set: []string{"replica.name=lb1", "replica.data_dir=" + dir,
		"traffic.listeners=127.0.0.1:0", "mcmp.listeners=127.0.0.1:0", "admin.address=127.0.0.1:0", "access_log.enabled=false"}})
	if err != nil {
		t.Fatal(err)
	}
	var said bytes.Buffer
	logs := testLogs(t, conf, &said)
	s := New(Options{Config: conf, Logs: logs,
		WriteVersion: func(w io.Writer) error { _, err := io.WriteString(w, "quorate test\n"); return err }})
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	testenv.Eventually(t, "the replica is ready", func() bool { return s.accepting.Load() && len(s.notReady()) == 0 })

	s.onDivergence(raftnode.Divergence{Index: 7, Hash: "a", Majority: "b"})
	file := filepath.Join(dir, "state-differs-7.tar.gz")
	testenv.Eventually(t, "registrations end", func() bool {
		conn, err := net.DialTimeout("tcp", s.addresses.MCMP[0], time.Second)
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	if err := tryConnect(ctx, "tcp", s.addresses.Traffic[0]); err != nil {
		t.Errorf("users are not served: %v", err)
	}
	var names []string
	testenv.Eventually(t, "a whole bundle", func() bool { names = bundleFileNames(file); return len(names) == 10 })
	for _, name := range []string{"lb1/status.json", "lb1/hashes.json", "lb1/state.snapshot", "lb1/metrics.txt"} {
		if !slices.Contains(names, name) {
			t.Errorf("no %s among %v", name, names)
		}
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	logs.Close()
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
