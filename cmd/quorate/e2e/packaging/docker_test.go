//go:build check

package packaging

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// isInOwnNetwork reports whether this process runs in a network namespace of the test. If not, it runs the
// test again in a new one. dockerd creates a bridge, enables forwarding and adds firewall rules, none of
// which may affect the host.
func isInOwnNetwork(t *testing.T) bool {
	t.Helper()
	const marker = "QUORATE_OWN_NETWORK"
	if os.Getenv(marker) != "" {
		return true
	}
	downloadModules(t) // the namespace has no route to a module proxy
	cmd := exec.Command("unshare", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh", os.Args[0])
	cmd.Args = append(cmd.Args, testenv.RerunFlags(t)...)
	cmd.Env = append(os.Environ(), marker+"=1", "QUORATE_BINARY="+e2ekit.Binary)
	cmd.SysProcAttr = childproc.Attributes()
	out, err := cmd.CombinedOutput()
	if t.Logf("in its own network namespace:\n%s", out); err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name())) {
		t.Errorf("the test did not pass there: %v", err)
	}
	return false
}

func downloadModules(t *testing.T, env ...string) {
	t.Helper()
	cmd := exec.Command("go", "mod", "download")
	cmd.Dir = e2ekit.Root
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go mod download: %v\n%s", err, out)
	}
}

// startDocker starts a Docker daemon with a private data directory, and returns a description of it.
// The daemon and its images are removed when the test ends. Call isInOwnNetwork first.
func startDocker(t *testing.T) string {
	t.Helper()
	dockerd, err := exec.LookPath("dockerd")
	if err != nil {
		dockerd = "/usr/sbin/dockerd"
	}
	dir, err := os.MkdirTemp("", "quorate-docker-") // the path of t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	socket := "unix://" + filepath.Join(dir, "docker.sock")
	cmd := exec.Command(dockerd, "--host", socket, "--data-root", filepath.Join(dir, "data"),
		"--exec-root", filepath.Join(dir, "exec"), "--pidfile", filepath.Join(dir, "pid"))
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = childproc.Attributes()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { cmd.Wait(); close(ended) }()
	t.Cleanup(func() {
		cmd.Process.Signal(os.Interrupt)
		select {
		case <-ended:
		case <-time.After(e2ekit.Timeout):
			cmd.Process.Kill()
			<-ended
		}
		if text, err := os.ReadFile(log.Name()); err == nil && t.Failed() {
			t.Logf("dockerd:\n%s", e2ekit.Tail(text, 30))
		}
		unmountBelow(t, dir)
		if err := os.RemoveAll(dir); err != nil {
			t.Errorf("the daemon's folder stays: %v", err)
		}
	})
	os.Setenv("DOCKER_HOST", socket) // t.Setenv panics in parallel tests; no other test uses Docker
	t.Cleanup(func() { os.Unsetenv("DOCKER_HOST") })
	e2ekit.WaitFor(t, e2ekit.Timeout, "dockerd", func() error {
		select {
		case <-ended:
			text, _ := os.ReadFile(log.Name())
			t.Fatalf("%s ended:\n%s", dockerd, e2ekit.Tail(text, 30))
		default:
		}
		return exec.Command("docker", "version").Run()
	})
	return fmt.Sprintf("started %s, pid %d", dockerd, cmd.Process.Pid)
}

// runDocker runs a docker command, which must succeed, and returns its trimmed output.
func runDocker(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.Command("docker", args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("docker %s: %v\n%s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// builderImage returns the name of the Dockerfile's builder image.
func builderImage(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(e2ekit.Root, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	from := regexp.MustCompile(`(?m)^FROM .* (\S+) AS build$`).FindSubmatch(text)
	if from == nil {
		t.Fatal("Dockerfile: no builder stage")
	}
	return string(from[1])
}

// importBuilder creates a builder image from the local Go installation, a shell, the CA
// certificates, and a file-based module proxy with the dependencies in go.mod.
func importBuilder(t *testing.T, name string) {
	t.Helper()
	goroot, cache := goEnv(t, "GOROOT"), goEnv(t, "GOMODCACHE")
	modules := t.TempDir()
	downloadModules(t, "GOMODCACHE="+modules, "GOPROXY=file://"+filepath.ToSlash(cache)+"/cache/download", "GOFLAGS=-modcacherw", "GOSUMDB=off")

	cmd := exec.Command("docker", "import",
		"--change", "ENV PATH=/usr/local/go/bin:/bin", "--change", "ENV GOTOOLCHAIN=local", "--change", "ENV GOCACHE=/compiled", "-", name)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(in)
	err = errors.Join(
		addTree(w, goroot, "usr/local/go"),
		addTree(w, filepath.Join(modules, "cache", "download"), "modules"),
		addCompiled(w, goEnv(t, "GOCACHE"), "compiled"),
		addFile(w, "/bin/busybox", "bin/busybox"),
		addFile(w, "/etc/ssl/certs/ca-certificates.crt", "etc/ssl/certs/ca-certificates.crt"),
		addFile(w, "/usr/share/doc/ca-certificates/copyright", "usr/share/doc/ca-certificates/copyright"),
		w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "tmp/", Mode: 0o1777}),
	)
	var shared []string
	for _, name := range []string{"git", "bash"} {
		program, libraries := programFiles(t, name)
		err, shared = errors.Join(err, addFile(w, program, "bin/"+name)), append(shared, libraries...)
	}
	slices.Sort(shared)
	for _, file := range slices.Compact(shared) { // Docker rejects an archive that has a file twice
		err = errors.Join(err, addFile(w, file, strings.TrimPrefix(file, "/")))
	}
	for _, tool := range []string{"sh", "mkdir", "cat", "rm", "dirname", "sort"} {
		err = errors.Join(err, w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: "bin/" + tool, Linkname: "busybox", Mode: 0o777}))
	}
	err = errors.Join(err, w.Close(), in.Close(), cmd.Wait())
	if err != nil {
		t.Fatalf("docker import %s: %v\n%s", name, err, &out)
	}
}

// programFiles returns the paths of an executable and its shared libraries.
func programFiles(t *testing.T, name string) (program string, libraries []string) {
	t.Helper()
	program, err := exec.LookPath(name)
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("ldd", program).Output()
	if err != nil {
		t.Fatalf("ldd %s: %v", program, err)
	}
	return program, regexp.MustCompile(`/\S+`).FindAllString(string(out), -1)
}

func goEnv(t *testing.T, key string) string {
	t.Helper()
	out, err := exec.Command("go", "env", key).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

// addTree adds a directory tree to the archive, omitting testdata directories.
func addTree(w *tar.Writer, dir, as string) error {
	return filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && d.Name() == "testdata" {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() {
			return nil
		}
		rel, err := filepath.Rel(dir, file)
		if err != nil {
			return err
		}
		return addFile(w, file, filepath.ToSlash(filepath.Join(as, rel)))
	})
}

// addCompiled adds the Go build cache entries of a release build to the archive, so that the image
// build only has to link. The image build uses them only if they were compiled with the same flags
// as in the Dockerfile.
func addCompiled(w *tar.Writer, cache, as string) error {
	cmd := exec.Command("go", "list", "-pgo=cmd/quorate/cpu.pgo", "-export", "-deps", "-f", "{{.Export}}", "./cmd/quorate")
	cmd.Dir = e2ekit.Root
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false -gcflags=all=-dwarf=false")
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}
	// Include the empty file, because Go also caches the compiler's messages, which are usually
	// empty.
	wanted := map[string]bool{fmt.Sprintf("%x", sha256.Sum256(nil)): true}
	for file := range strings.FieldsSeq(string(out)) {
		wanted[strings.TrimSuffix(filepath.Base(file), "-d")] = true
	}
	return filepath.WalkDir(cache, func(file string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		output, _ := strings.CutSuffix(d.Name(), "-d")
		if strings.HasSuffix(output, "-a") { // a build cache action file; it contains the hash of its output file
			text, err := os.ReadFile(file)
			words := strings.Fields(string(text))
			if err != nil || len(words) < 3 {
				return err
			}
			output = words[2]
		}
		if !wanted[output] {
			return nil
		}
		return addFile(w, file, path.Join(as, filepath.Base(filepath.Dir(file)), d.Name()))
	})
}

func addFile(w *tar.Writer, file, as string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	head := &tar.Header{Typeflag: tar.TypeReg, Name: as, Size: info.Size(), Mode: int64(info.Mode().Perm()), ModTime: info.ModTime()}
	if err := w.WriteHeader(head); err != nil {
		return err
	}
	_, err = io.Copy(w, f)
	return err
}
