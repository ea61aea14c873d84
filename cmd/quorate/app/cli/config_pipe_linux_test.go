package cli

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// A second read would wait forever for another writer.
func TestConfigCheckReadsANamedPipeOnce(t *testing.T) {
	notAReplica := httptest.NewServer(http.NotFoundHandler())
	defer notAReplica.Close()
	t.Setenv("QUORATE_ADDR", notAReplica.URL)
	pipe := filepath.Join(t.TempDir(), "quorate.yaml")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	go func() { written <- os.WriteFile(pipe, []byte("shared: {voters: 3}\n"), 0o600) }()
	var output bytes.Buffer
	if code := run([]string{"config", "check", pipe}, nil, &output, &output); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, &output)
	}
	if err := <-written; err != nil {
		t.Error(err)
	}
}
