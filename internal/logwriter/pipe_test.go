package logwriter

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// childVar makes the test binary act as a child process instead of running the tests.
const childVar = "LOGWRITER_TEST_CHILD"

const childLines, childOthers = 5000, 2000

func TestMain(m *testing.M) {
	switch os.Getenv(childVar) {
	case "":
		goleak.VerifyTestMain(m)
		return
	case "crash":
		logAndPanic()
	}
	if err := runChild(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runChild logs to standard output while standard error is written concurrently.
func runChild() error {
	w, err := Open(Config{Output: "stdout", Collect: collect})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	var others sync.WaitGroup
	others.Go(func() {
		for range childOthers {
			fmt.Fprintln(os.Stderr, "other")
		}
	})
	writeNumbered(w, 0, childLines)
	others.Wait()
	cancel()
	return <-done
}

// logAndPanic writes a line and panics immediately.
func logAndPanic() {
	w, err := Open(Config{Output: "stdout", Patience: time.Minute})
	if err != nil {
		panic(err)
	}
	go w.Run(context.Background())
	go func() {
		w.Write([]byte("the reason\n"))
		panic("crash")
	}()
	select {}
}

// With Config.Patience set, the last line before a crash is not lost.
func TestLastLineSurvivesCrash(t *testing.T) {
	for range 20 {
		c := exec.Command(os.Args[0])
		c.Env = append(os.Environ(), childVar+"=crash")
		out, err := c.Output()
		if err == nil || string(out) != "the reason\n" {
			t.Fatalf("%v: %q", err, out)
		}
	}
}

// Lines are not interleaved when standard output and standard error share a pipe with a slow
// reader.
func TestSharedPipeKeepsLinesIntact(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), childVar+"=1")
	c.Stdout, c.Stderr = w, w
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	var ours strings.Builder
	others := 0
	for lines := bufio.NewScanner(r); lines.Scan(); {
		if lines.Text() == "other" {
			others++
		} else {
			fmt.Fprintln(&ours, lines.Text())
		}
	}
	if err := c.Wait(); err != nil {
		t.Fatal(err)
	}
	checkSequence(t, ours.String(), childLines)
	if others != childOthers {
		t.Errorf("%d lines of others, want %d", others, childOthers)
	}
}
