// Package javatest builds Java programs and runs them for the duration of a test. Tests use it to
// run embedded Tomcats from sources in their own testdata.
package javatest

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/buildcache"
)

// timeout bounds the wait for a program's next line or exit. Tomcat can need a minute to start on a
// busy host.
const timeout = 3 * time.Minute

// Maven packages the Maven project in source, and returns the directory target of the result. Each
// version of a project is built once on a host, so the caller must not change that directory.
func Maven(t testing.TB, source string) (target string) {
	t.Helper()
	files, err := buildcache.Fingerprint(os.DirFS(source))
	if err != nil {
		t.Fatal(err)
	}
	compiler, err := javacVersion()
	if err != nil {
		t.Fatalf("javac -version: %v\n%s", err, compiler)
	}
	dir, err := buildcache.Dir("maven", string(compiler)+files, func(dir string) error {
		if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
			return err
		}
		cmd := exec.Command("mvn", "-q", "-B", "-Dmaven.wagon.http.retryHandler.count=3", "package")
		cmd.Dir = dir
		// Maven runs only for seconds, so JIT optimization costs more than it saves.
		cmd.Env = append(os.Environ(), "MAVEN_OPTS="+os.Getenv("MAVEN_OPTS")+" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("mvn package: %w\n%s", err, out)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "target")
}

var javacVersion = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("javac", "-version").Output()
})

// Build copies the Maven project from the source directory, applies the changes (pairs of old and
// new text) and packages it. It returns the class path: the project's jar and the jars in
// target/lib.
func Build(t testing.TB, source string, changes ...string) (classes string) {
	t.Helper()
	dir := t.TempDir()
	err := os.CopyFS(dir, os.DirFS(source))
	change := strings.NewReplacer(changes...)
	err = errors.Join(err, filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || len(changes) == 0 {
			return err
		}
		text, err := os.ReadFile(file)
		return errors.Join(err, os.WriteFile(file, []byte(change.Replace(string(text))), 0o644))
	}))
	if err != nil {
		t.Fatal(err)
	}
	target := Maven(t, dir)
	return filepath.Join(target, "*") + ":" + filepath.Join(target, "lib", "*")
}

// Program is a running Java program. It prints one line when it is ready and one for each command
// that it reads, and exits when its standard input is closed.
type Program struct {
	t      testing.TB
	name   string
	cmd    *exec.Cmd
	in     io.WriteCloser
	lines  chan string // standard output; closed when the program exits
	ended  chan struct{}
	stderr bytes.Buffer // safe to read once the ended channel is closed
}

// Start runs the given main class with the given JVM options until the test ends.
func Start(t testing.TB, classes string, options []string, main string, args ...string) *Program {
	t.Helper()
	p := &Program{t: t, name: strings.Join(append([]string{main}, args...), " "), lines: make(chan string, 16), ended: make(chan struct{})}
	p.cmd = exec.Command("java", slices.Concat([]string{"-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Djava.io.tmpdir=" + t.TempDir(), "-cp", classes}, options, []string{main}, args)...)
	p.cmd.Stderr = &p.stderr
	p.cmd.SysProcAttr = childproc.Attributes()
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		for scan := bufio.NewScanner(out); scan.Scan(); {
			p.lines <- scan.Text()
		}
		close(p.lines)
		p.cmd.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		p.in.Close()
		go p.discardOutput()
		if err := p.waitExit(); err != nil {
			t.Errorf("%s: %v", p.name, err)
			p.Kill()
		}
		if t.Failed() {
			lines := strings.Split(strings.TrimSpace(p.stderr.String()), "\n")
			t.Logf("%s:\n%s", p.name, strings.Join(lines[max(0, len(lines)-40):], "\n"))
		}
	})
	return p
}

// Expect waits for the program's next output line, which must start with the given word, and
// returns the remaining words.
func (p *Program) Expect(word string) []string {
	p.t.Helper()
	select {
	case line := <-p.lines:
		words := strings.Fields(line)
		if len(words) == 0 || words[0] != word {
			p.t.Fatalf("%s says %q, not %s", p.name, line, word)
		}
		return words[1:]
	case <-time.After(timeout):
		p.t.Fatalf("%s does not say %s", p.name, word)
	}
	return nil
}

// Do sends a command to the program and waits for its confirmation.
func (p *Program) Do(command string) {
	p.t.Helper()
	if _, err := io.WriteString(p.in, command+"\n"); err != nil {
		p.t.Fatalf("%s: %s: %v", p.name, command, err)
	}
	if done := strings.Join(p.Expect("done"), " "); done != command {
		p.t.Fatalf("%s has done %q, not %q", p.name, done, command)
	}
}

// Stop sends the stop command and waits for the program to exit. It returns an error on timeout or
// a non-zero exit code.
func (p *Program) Stop() error {
	p.Do("stop")
	return p.waitExit()
}

func (p *Program) waitExit() error {
	select {
	case <-p.ended:
	case <-time.After(timeout):
		return errors.New("it still runs")
	}
	if s := p.cmd.ProcessState; !s.Success() && s.ExitCode() >= 0 { // the exit code is -1 after Kill
		return errors.New(s.String())
	}
	return nil
}

// Signal sends a signal to the program.
func (p *Program) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Kill sends SIGKILL and waits for the program to exit.
func (p *Program) Kill() {
	p.cmd.Process.Kill()
	go p.discardOutput()
	<-p.ended
}

// discardOutput discards the remaining output, so that the program can exit.
func (p *Program) discardOutput() {
	for range p.lines {
	}
}
