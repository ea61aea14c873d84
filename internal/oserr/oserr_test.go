package oserr

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestClassifiesSystemErrors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, inUse := net.Listen("tcp", l.Addr().String())
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	server.(*net.TCPConn).SetLinger(0)
	server.Close()
	_, reset := client.Read(make([]byte, 1))
	l.Close()
	_, refused := net.Dial("tcp", l.Addr().String())
	_, missing := os.Open(filepath.Join(t.TempDir(), "missing"))

	for want, err := range map[syscall.Errno]error{
		syscall.EADDRINUSE: inUse, syscall.ECONNRESET: reset, syscall.ECONNREFUSED: refused, syscall.ENOENT: missing,
		syscall.ENOSPC: fmt.Errorf("write: %w", syscall.ENOSPC),
	} {
		if want == syscall.ECONNRESET && testenv.IsWine() { // see testenv.SkipWithoutReset
			continue
		}
		if got, ok := Errno(err); !ok || got != want {
			t.Fatalf("Errno(%v) = %v, %t, want %v", err, got, ok, want)
		}
		if joined := errors.Join(syscall.EIO, err); !Is(joined, syscall.EROFS, want) || Is(joined, syscall.EROFS) {
			t.Errorf("Is does not classify %q as %v only", err, want)
		}
		if !InText(err.Error(), want) || InText(err.Error(), syscall.EROFS) {
			t.Errorf("InText does not classify %q as %v only", err, want)
		}
	}
	for _, err := range []error{nil, io.EOF} {
		if _, ok := Errno(err); ok || Is(err, syscall.EIO) {
			t.Errorf("%v was classified as a system error", err)
		}
	}
}
