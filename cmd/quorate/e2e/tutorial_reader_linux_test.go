//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/test/e2ekit"
)

const (
	// tutorialHome is the environment variable that gives the test in the namespaces its directory.
	tutorialHome = "QUORATE_TEST_TUTORIAL_HOME"
	// ordinaryUser is the user and group ID that runs the commands if the test runs as root.
	ordinaryUser = 65534
	// readerPatience limits each wait for the result of a command.
	readerPatience = time.Minute
)

// A reader follows a page of the manual in an empty directory, without root.
type reader struct {
	t      *testing.T
	home   string
	page   string
	blocks []string // the page's shell blocks that have not been taken yet

	outputsSeen map[string]int // by commands; see outputAfter
}

// followTutorial calls follow with a reader of the page. The test fails unless follow takes or omits
// every shell block without sudo.
func followTutorial(t *testing.T, name string, follow func(*reader)) {
	followPages(t, []string{name}, follow)
}

// followPages is like followTutorial for pages that share an example. The reader sees them as one page.
func followPages(t *testing.T, names []string, follow func(*reader)) {
	t.Parallel()
	home := os.Getenv(tutorialHome)
	if home == "" {
		repeatInNamespaces(t)
		return
	}
	r := &reader{t: t, home: home, outputsSeen: map[string]int{}}
	for _, name := range names {
		page, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs", name))
		r.must(err)
		r.page += string(page)
	}
	r.must(netlink.LinkSetUp(&netlink.Device{Name: "lo"}))
	r.blocks = slices.DeleteFunc(r.codeBlocks("sh"), func(block string) bool { return strings.HasPrefix(block, "sudo ") })
	follow(r)
	for _, block := range r.blocks {
		t.Errorf("the test does not run these commands of %s:\n%s", strings.Join(names, " or "), block)
	}
}

// repeatInNamespaces runs the test in a process with its own network, where the tutorials' ports are
// free. The kernel kills the processes that remain when that process exits.
func repeatInNamespaces(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	home := newHome(t)
	cmd := exec.Command(os.Args[0], "-test.v", "-test.timeout=5m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), tutorialHome+"="+home, "QUORATE_BINARY="+e2ekit.Binary)
	attr := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL}
	if uid, gid := os.Getuid(), os.Getgid(); uid != 0 {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: uid, HostID: uid, Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: gid, HostID: gid, Size: 1}}
		attr.AmbientCaps = []uintptr{unix.CAP_NET_ADMIN} // to enable the loopback interface
	}
	probe := exec.Command("sh", "-c", ":")
	probe.SysProcAttr, cmd.SysProcAttr = attr, attr
	if err := probe.Run(); err != nil {
		t.Skipf("cannot create namespaces: %v", err)
	}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("%v\n%s", err, out)
	}
}

// newHome returns a directory of the reader's user with a copy of quorate in bin. That user may have
// no access to t.TempDir or the repository.
func newHome(t *testing.T) string {
	home, err := os.MkdirTemp("", "quorate-tutorial-")
	r := &reader{t: t}
	r.must(err)
	t.Cleanup(func() { os.RemoveAll(home) })
	r.must(os.Mkdir(filepath.Join(home, "bin"), 0o755))
	// If this process wrote the copy, a concurrent fork could inherit the open file and keep it from being executed.
	r.must(exec.Command("install", "-m", "755", e2ekit.Binary, filepath.Join(home, "bin", "quorate")).Run())
	if os.Getuid() == 0 {
		r.must(os.Chown(home, ordinaryUser, ordinaryUser))
	}
	return home
}

func (r *reader) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// codeBlocks returns the page's fenced blocks in a language.
func (r *reader) codeBlocks(language string) (blocks []string) {
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(r.page, -1) {
		blocks = append(blocks, strings.TrimSpace(match[1]))
	}
	return blocks
}

// find returns the first group of a pattern's first match on the page.
func (r *reader) find(pattern string) string {
	r.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(r.page)
	if match == nil {
		r.t.Fatalf("the page has no match for %s", pattern)
	}
	return match[1]
}

// take returns the next shell block that starts with prefix, or else such a command in the text.
func (r *reader) take(prefix string) string {
	r.t.Helper()
	i := slices.IndexFunc(r.blocks, func(block string) bool { return strings.HasPrefix(block, prefix) })
	if i < 0 {
		return r.find("`(" + regexp.QuoteMeta(prefix) + "[^`\n]*)`")
	}
	block := r.blocks[i]
	r.blocks = slices.Delete(r.blocks, i, i+1)
	return block
}

// omit takes a block without running it.
func (r *reader) omit(prefix, reason string) {
	r.t.Helper()
	r.t.Logf("omitted because %s:\n%s", reason, r.take(prefix))
}

// saveYAML writes the page's first YAML block to a file.
func (r *reader) saveYAML(name string) {
	r.save(name, r.find("(?s)```yaml\n(.*?)```"))
}

// saveNamedYAML writes the first YAML block after the mention of a file to that file, and returns its text.
func (r *reader) saveNamedYAML(name string) string {
	text := r.find("(?s)`" + regexp.QuoteMeta(name) + "`.*?```yaml\n(.*?)```")
	r.save(name, text)
	return text
}

func (r *reader) save(name, text string) {
	file := filepath.Join(r.home, name)
	r.must(os.MkdirAll(filepath.Dir(file), 0o755))
	r.must(os.WriteFile(file, []byte(text), 0o644))
}

// output returns a pattern for the page's text block that starts with prefix.
func (r *reader) output(prefix string) string {
	return regexp.QuoteMeta(r.find("(?s)```text\n(" + regexp.QuoteMeta(prefix) + ".*?)```"))
}

// install writes a script that stands in for another product's program.
func (r *reader) install(name, script string) {
	r.must(os.WriteFile(filepath.Join(r.home, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
}

// A terminal is a shell that runs commands until the first one fails.
type terminal struct {
	r       *reader
	shell   *exec.Cmd
	logFile string
}

// start runs commands in a new terminal, which has the variables that earlier commands have exported.
func (r *reader) start(commands string) *terminal {
	r.t.Helper()
	log, err := os.CreateTemp(r.home, "terminal-")
	r.must(err)
	defer log.Close()
	const prelude = `trap : INT; [ ! -f variables ] || . ./variables; trap 'export -p >variables' EXIT` + "\n"
	shell := exec.Command("sh", "-e", "-c", prelude+commands)
	shell.Dir, shell.Stdout, shell.Stderr = r.home, log, log
	shell.Env = []string{"HOME=" + r.home, "PATH=" + filepath.Join(r.home, "bin") + ":" + os.Getenv("PATH")}
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if os.Getuid() == 0 {
		shell.SysProcAttr.Credential = &syscall.Credential{Uid: ordinaryUser, Gid: ordinaryUser}
	}
	r.must(shell.Start())
	term := &terminal{r: r, shell: shell, logFile: log.Name()}
	r.t.Cleanup(func() {
		if r.t.Failed() && shell.ProcessState == nil {
			r.t.Logf("%s\n%s", commands, term.output())
		}
	})
	return term
}

func (term *terminal) output() string {
	text, err := os.ReadFile(term.logFile)
	term.r.must(err)
	return string(text)
}

// wait returns the exit code and the output.
func (term *terminal) wait() (code int, output string) {
	term.shell.Wait()
	return term.shell.ProcessState.ExitCode(), term.output()
}

// await waits until the terminal shows a text.
func (term *terminal) await(text string) {
	term.r.t.Helper()
	for deadline := time.Now().Add(readerPatience); !strings.Contains(term.output(), text); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			term.r.t.Fatalf("the terminal does not show %q", text)
		}
	}
}

// interrupt presses Ctrl-C, and expects an exit code.
func (term *terminal) interrupt(wantCode int) {
	term.r.t.Helper()
	term.r.must(syscall.Kill(-term.shell.Process.Pid, syscall.SIGINT))
	if code, output := term.wait(); code != wantCode {
		term.r.t.Fatalf("exit code %d after Ctrl-C:\n%s", code, output)
	}
}

// run takes a block, and expects an exit code and output that matches a pattern. A sleep can be too
// short on a busy host, so the commands after one are repeated if necessary.
func (r *reader) run(prefix string, code int, pattern string) {
	r.t.Helper()
	commands, again := r.take(prefix), ""
	if parts := regexp.MustCompile(`(?m)^sleep \d+$`).Split(commands, -1); len(parts) > 1 {
		again = parts[len(parts)-1]
	}
	r.expect(commands, again, code, pattern)
}

// await takes a block that changes nothing, and repeats it until it succeeds and its output matches a pattern.
func (r *reader) await(prefix, pattern string) {
	r.t.Helper()
	commands := r.take(prefix)
	r.expect(commands, commands, 0, pattern)
}

// awaitReplica waits until the replica on the default ports is ready.
func (r *reader) awaitReplica() {
	r.t.Helper()
	r.expect("quorate health", "quorate health", 0, "")
}

// expect runs the first commands, and then any given as again until the result is as wanted.
func (r *reader) expect(first, again string, wantCode int, pattern string) {
	r.t.Helper()
	want, deadline := regexp.MustCompile(pattern), time.Now().Add(readerPatience)
	for commands := first; ; commands = again {
		code, output := r.start(commands).wait()
		if code == wantCode && want.MatchString(output) {
			return
		}
		if again == "" || time.Now().After(deadline) {
			r.t.Fatalf("%s\nexit code %d, want %d and output that matches %s:\n%s", commands, code, wantCode, pattern, output)
		}
		time.Sleep(100 * time.Millisecond)
	}
}
