//go:build check

package packaging

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Builds the image and starts docker-compose.yml as a user would. The builder image is a substitute
// made of the local Go installation, because the test has no network.
func TestCheckContainersFormCluster(t *testing.T) {
	t.Parallel()
	if !isInOwnNetwork(t) {
		return
	}
	rows := e2ekit.Report{T: t}
	defer rows.Print()
	rows.Add("docker", "%s", startDocker(t))

	began := time.Now()
	importBuilder(t, builderImage(t))
	rows.Add("builder image", "made of the Go tree in %s", textfmt.Seconds(time.Since(began)))

	p := &composeProject{t: t, name: fmt.Sprintf("quorate-check-%d", os.Getpid()), file: filepath.Join(e2ekit.Root, "docker-compose.yml"),
		traffic: map[string]string{}, mcmp: map[string]string{}, admin: map[string]string{}}
	t.Cleanup(func() { p.compose("down", "-v", "--timeout", "5") })
	began = time.Now()
	p.mustCompose("build", "--build-arg", "GOPROXY=file:///modules", "secret")
	rows.Add("docker-compose build", "%s (every service has this image)", textfmt.Seconds(time.Since(began)))
	rows.Add("the image", "%s", inspectImage(t))
	rows.Add("docker run quorate version", "%s", checkImageVersion(t))
	rows.Add("docker run quorate", "%s", runStandalone(t, "65532:65532"))
	rows.Add("docker run --user 1000680000:0", "%s", runStandalone(t, "1000680000:0"))
	rows.Add("docker run as the Dockerfile says", "%s", runDocumentedCommand(t))

	p.choosePorts()
	began = time.Now()
	p.mustCompose("up", "-d")
	replicas := []string{"lb1", "lb2", "lb3"}
	for _, lb := range replicas {
		e2ekit.WaitFor(t, 2*e2ekit.Timeout, lb+" to be healthy", func() error { return p.checkHealth(lb, "healthy") })
	}
	rows.Add("docker-compose up", "3 replicas healthy after %s", textfmt.Seconds(time.Since(began)))
	var traffic []string
	for _, lb := range replicas {
		traffic = append(traffic, p.traffic[lb])
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "status to show 4 available workers", func() error {
		if out, err := p.status("lb1"); err != nil || !strings.HasPrefix(out, "Healthy: 3/3 voters") || !strings.Contains(out, "4 workers, 4 available") {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
	rows.Add("exec lb1 quorate status", "Healthy: 3/3 voters; 4 workers, 4 available; %s after the start", textfmt.Seconds(time.Since(began)))
	rows.Add("a session through the published ports", "%s", checkDemoSession(t, traffic, 12))
	rows.Add("quorate status and a worker on the host", "%s", p.checkHostAccess())

	visits := []loadgen.Request{{Method: http.MethodGet, Path: "/shop/"}, {Method: http.MethodGet, Path: "/api/plain", NoCookie: true}}
	crowd := e2ekit.StartBrowsers(t, traffic, 9, 90, visits)
	crowd.WaitRequests(60)
	out, _ := p.status("lb2")
	found := regexp.MustCompile(`Leader (lb\d)`).FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("no leader in: %s", out)
	}
	leader := found[1]
	crowd.ExpectReplicaKill(p.traffic[leader])
	p.mustCompose("kill", leader)
	crowd.WaitRequests(240)
	rows.AddRequests("docker-compose kill "+leader+" (the leader)", crowd.Stop())
	other := replicas[(slices.Index(replicas, leader)+1)%3]
	e2ekit.WaitFor(t, e2ekit.Timeout, "a new leader", func() error {
		out, err := p.status(other)
		if code := exitCode(err); code != 3 || !strings.HasPrefix(out, "Degraded: 2/3 voters") {
			return fmt.Errorf("exit %d: %s", code, out)
		}
		return nil
	})
	if err := p.checkHealth(other, "healthy"); err != nil {
		t.Errorf("another replica's death is no illness: %v", err)
	}
	rows.Add("exec "+other+" quorate status", "Degraded: 2/3 voters (exit 3); its container stays healthy")
	p.mustCompose("start", leader)
	e2ekit.WaitFor(t, 2*e2ekit.Timeout, leader+" to be healthy", func() error { return p.checkHealth(leader, "healthy") })
	e2ekit.WaitFor(t, e2ekit.Timeout, "the cluster to be healthy", func() error {
		_, err := p.status(leader)
		return err
	})
	rows.Add("docker-compose start "+leader, "Healthy: 3/3 voters")
	rows.Add("a session through the published ports", "%s", checkDemoSession(t, traffic, 12))

	began = time.Now()
	p.mustCompose("stop")
	rows.Add("docker-compose stop", "%s: %s", textfmt.Seconds(time.Since(began)), p.checkGracefulExit(append(replicas, "w1", "w2", "w3", "w4")))
	logs, err := p.compose("logs", "--no-color")
	if err != nil {
		t.Error(err)
	}
	e2ekit.FailOnPanic(t, logs)
	p.mustCompose("down", "-v")
	label := "label=com.docker.compose.project=" + p.name
	for what, list := range map[string][]string{
		"containers": {"ps", "-aq", "--filter", label},
		"volumes":    {"volume", "ls", "-q", "--filter", label},
		"networks":   {"network", "ls", "-q", "--filter", label},
	} {
		if left := runDocker(t, list...); left != "" {
			t.Errorf("after down -v there are %s: %s", what, left)
		}
	}
	rows.Add("docker-compose down -v", "no container, volume or network is left")
}

// inspectImage checks the documented properties of the image: an unprivileged user, a single static
// binary, the licenses, and directories that this user and group 0 can write.
func inspectImage(t *testing.T) string {
	t.Helper()
	if user := runDocker(t, "inspect", "-f", "{{.Config.User}}", "quorate"); user != "65532:65532" {
		t.Errorf("the image's user is %q", user)
	}
	if entry := runDocker(t, "inspect", "-f", "{{json .Config.Entrypoint}} {{json .Config.Cmd}}", "quorate"); entry != `["/usr/bin/quorate"] ["serve"]` {
		t.Errorf("the image runs %s", entry)
	}
	id := runDocker(t, "create", "quorate")
	defer runDocker(t, "rm", id)
	cmd := exec.Command("docker", "export", id)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var files []string
	size := 0
	owned := map[string]bool{}
	for r := tar.NewReader(out); ; {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if h.Typeflag == tar.TypeDir {
			owned[h.Name] = h.Uid == 65532 && h.Gid == 0 && h.Mode&0o777 == 0o770
			continue
		}
		if h.Size == 0 {
			continue // Docker creates empty files as mount points
		}
		files = append(files, h.Name)
		if h.Name == "usr/bin/quorate" {
			b, err := io.ReadAll(r)
			if err != nil {
				t.Fatal(err)
			}
			size = len(b)
			checkStatic(t, b)
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	slices.Sort(files)
	if want := []string{"etc/ssl/certs/ca-certificates.crt", "usr/bin/quorate", "usr/share/doc/ca-certificates/copyright",
		"usr/share/doc/quorate/LICENSE", "usr/share/doc/quorate/THIRD-PARTY-NOTICES.txt"}; !slices.Equal(files, want) {
		t.Errorf("the image holds %v, want %v", files, want)
	}
	for _, dir := range []string{"var/lib/quorate/", "run/quorate/"} {
		if !owned[dir] {
			t.Errorf("%s is not writable by the image's user and by group 0", dir)
		}
	}
	return fmt.Sprintf("from scratch: %s; static binary of %.1f MiB; user 65532", strings.Join(files, ", "), float64(size)/(1<<20))
}

// checkImageVersion checks that the binary in the image reports the repository's version, and
// returns the version line.
func checkImageVersion(t *testing.T) string {
	t.Helper()
	version, err := exec.Command(filepath.Join(e2ekit.Root, ".ci", "version")).Output()
	if err != nil {
		t.Fatal(err)
	}
	want := strings.TrimSpace(string(version))
	if info, err := os.Stat(filepath.Join(e2ekit.Root, ".git")); err != nil || !info.IsDir() {
		want, _, _ = strings.Cut(want, "+") // in a git worktree, the history is outside the Docker build context
	}
	out := runDocker(t, "run", "--rm", "quorate", "version")
	if !strings.HasPrefix(out, "quorate "+want+" (") {
		t.Errorf("the image says %q, want version %s", out, want)
	}
	line, _, _ := strings.Cut(out, "\n")
	return line
}

// runStandalone starts the image without configuration and stops it again.
func runStandalone(t *testing.T, user string) string {
	t.Helper()
	began := time.Now()
	id := runDocker(t, "run", "-d", "--user", user, "quorate")
	defer runDocker(t, "rm", "-f", "-v", id)
	e2ekit.WaitFor(t, e2ekit.Timeout, "a replica of its own to be healthy", func() error {
		out, err := exec.Command("docker", "exec", id, "quorate", "health").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	ready := time.Since(began)
	out := runDocker(t, "exec", id, "quorate", "status")
	if !strings.HasPrefix(out, "Standalone") {
		t.Errorf("status of a container without configuration: %s", out)
	}
	runDocker(t, "stop", id)
	if code := runDocker(t, "inspect", "-f", "{{.State.ExitCode}}", id); code != "0" {
		t.Errorf("exit %s after docker stop, want 0", code)
	}
	return "standalone, ready after " + textfmt.Seconds(ready) + ", exit 0 after docker stop"
}

func checkStatic(t *testing.T, binary []byte) {
	t.Helper()
	f, err := elf.NewFile(bytes.NewReader(binary))
	if err != nil {
		t.Fatal(err)
	}
	libraries, err := f.ImportedLibraries()
	if err != nil || len(libraries) > 0 {
		t.Errorf("the binary needs %v, %v", libraries, err)
	}
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			t.Error("the binary needs an interpreter")
		}
	}
	want := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[runtime.GOARCH]
	if f.Machine != want {
		t.Errorf("the binary is for %v", f.Machine)
	}
}

// composeProject is docker-compose.yml running under a unique project name.
type composeProject struct {
	t    *testing.T
	name string
	file string

	traffic, mcmp, admin map[string]string // published address by replica name
}

// choosePorts keeps docker-compose.yml if its published ports are free, and otherwise switches to a
// copy that uses free ports.
func (p *composeProject) choosePorts() {
	p.t.Helper()
	b, err := os.ReadFile(p.file)
	if err != nil {
		p.t.Fatal(err)
	}
	text, taken := string(b), false
	for _, kind := range []struct {
		first  int // lb1's published port; lb2 and lb3 use the next two
		within string
		to     map[string]string
	}{{8081, ":8080", p.traffic}, {6661, ":6666", p.mcmp}, {7311, ":7302", p.admin}} {
		for i := range 3 {
			addr := fmt.Sprintf("127.0.0.1:%d", kind.first+i)
			if !strings.Contains(text, addr+kind.within) {
				p.t.Fatalf("docker-compose.yml does not publish %s", addr)
			}
			if l, err := net.Listen("tcp", addr); err == nil {
				l.Close()
			} else {
				taken = true
				free := e2ekit.FreeAddress(p.t)
				text = strings.ReplaceAll(text, addr+kind.within, free+kind.within)
				addr = free
			}
			kind.to[fmt.Sprintf("lb%d", i+1)] = addr
		}
	}
	if taken {
		p.file = filepath.Join(p.t.TempDir(), "docker-compose.yml")
		if err := os.WriteFile(p.file, []byte(text), 0o644); err != nil {
			p.t.Fatal(err)
		}
	}
}

// compose runs docker-compose without BuildKit, which version 1.29 may lack.
func (p *composeProject) compose(args ...string) (string, error) {
	cmd := exec.Command("docker-compose", append([]string{"-p", p.name, "-f", p.file, "--project-directory", e2ekit.Root}, args...)...)
	cmd.Env = append(os.Environ(), "DOCKER_BUILDKIT=0", "COMPOSE_DOCKER_CLI_BUILD=0")
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("docker-compose %s: %w\n%s", strings.Join(args, " "), err, e2ekit.Tail(append(stdout.Bytes(), stderr.Bytes()...), 40))
	}
	return stdout.String(), err
}

func (p *composeProject) mustCompose(args ...string) {
	p.t.Helper()
	if _, err := p.compose(args...); err != nil {
		for _, service := range []string{"lb1", "lb2", "lb3", "w1"} {
			out, _ := p.compose("logs", "--no-color", "--tail", "20", service)
			p.t.Log(out)
		}
		p.t.Fatal(err)
	}
}

// status returns the output of `quorate status` in a replica's container.
func (p *composeProject) status(replica string) (string, error) {
	return p.compose("exec", "-T", replica, "quorate", "status")
}

func (p *composeProject) containerID(service string) string {
	p.t.Helper()
	out, err := p.compose("ps", "-q", service)
	if err != nil {
		p.t.Fatal(err)
	}
	return strings.TrimSpace(out)
}

// checkGracefulExit checks that the stopped services exited with code 0, and describes the order in
// which they exited.
func (p *composeProject) checkGracefulExit(services []string) string {
	p.t.Helper()
	at := map[string]time.Time{}
	for _, s := range services {
		code, when, _ := strings.Cut(runDocker(p.t, "inspect", "-f", "{{.State.ExitCode}} {{.State.FinishedAt}}", p.containerID(s)), " ")
		if code != "0" {
			p.t.Errorf("%s: exit %s after docker-compose stop, want 0", s, code)
		}
		end, err := time.Parse(time.RFC3339Nano, when)
		if err != nil {
			p.t.Fatal(err)
		}
		at[s] = end
	}
	slices.SortFunc(services, func(a, b string) int { return at[a].Compare(at[b]) })
	first := at[services[0]]
	for i, s := range services {
		services[i] = fmt.Sprintf("%s +%s", s, textfmt.Seconds(at[s].Sub(first)))
	}
	return "exit 0 of all, in the order " + strings.Join(services, ", ")
}

// checkHealth returns an error unless the service's container has the given health status.
func (p *composeProject) checkHealth(service, health string) error {
	p.t.Helper()
	if now := runDocker(p.t, "inspect", "-f", "{{.State.Health.Status}}", p.containerID(service)); now != health {
		return fmt.Errorf("%s is %s", service, now)
	}
	return nil
}

func exitCode(err error) int {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}

// checkDemoSession sends n requests of one session to a demo worker, rotating through the replicas.
func checkDemoSession(t *testing.T, targets []string, n int) string {
	t.Helper()
	u := e2ekit.NewBrowser()
	defer u.Close()
	first := ""
	for i := 1; i <= n; i++ {
		a := u.SendTo(targets[i%len(targets)], loadgen.Request{Method: http.MethodGet, Path: "/shop/"})
		if a.Err != nil {
			t.Fatalf("visit %d: %v", i, a.Err)
		}
		if first == "" {
			first = a.Worker
		}
		want := fmt.Sprintf("worker %s, context /shop, visit %d of this session\n", first, i)
		if a.Status != http.StatusOK || a.Body != want {
			t.Fatalf("visit %d: %d %s, want %s", i, a.Status, a.Body, want)
		}
	}
	return fmt.Sprintf("%d visits, all at %s, which counted 1 to %d", n, first, n)
}
