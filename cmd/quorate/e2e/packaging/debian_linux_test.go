//go:build check

package packaging

import (
	"bufio"
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/buildcache"
	"github.com/quorate/quorate/test/e2ekit"
)

// debian is a Debian system in a directory. It has its own PID, network, UTS and mount namespaces, so
// all ports are free. All its processes die with the process that holds the namespaces, even if the
// test binary times out.
type debian struct {
	t      *testing.T
	dir    string
	root   string // the path of dir in the mount namespace
	holder int    // PID of the process that holds the namespaces
}

// bootstrapDebian returns the archive of a clean system, which it installs once on each host from the
// host's Debian release and mirror. It also has the given packages.
func bootstrapDebian(t *testing.T, packages ...string) (archive string) {
	t.Helper()
	release, err := exec.Command("sh", "-c", ". /etc/os-release; echo $VERSION_CODENAME").Output()
	if err != nil {
		t.Fatal(err)
	}
	// Without package lists, apt reports no mirror and debootstrap uses its default.
	sites, err := exec.Command("apt-get", "indextargets", "--format", "$(SITE)", "Created-By: Packages").Output()
	if err != nil {
		t.Fatal(err)
	}
	packages = append([]string{"systemd", "logrotate", "sudo"}, packages...)
	selection := []string{"--variant=minbase", "--include=" + strings.Join(packages, ","), strings.TrimSpace(string(release))}
	dir, err := buildcache.Dir("debian", fmt.Sprint(selection), func(dir string) error {
		root := newRootDir(t)
		args := append(selection, root)
		if site, _, ok := strings.Cut(string(sites), "\n"); ok {
			args = append(args, site)
		}
		out, err := exec.Command("debootstrap", args...).CombinedOutput()
		if err == nil {
			out, err = exec.Command("tar", "--one-file-system", "--numeric-owner", "-C", root, "-cf", filepath.Join(dir, "root.tar"), ".").CombinedOutput()
		}
		if err != nil {
			return fmt.Errorf("debootstrap: %w\n%s", err, e2ekit.Tail(out, 20))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "root.tar")
}

// newRootDir creates an empty directory whose path is short enough for Unix sockets.
func newRootDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "quorate-debian-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		unmountBelow(t, dir) // debootstrap leaves mounts behind when it fails
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

func unpackDebian(t *testing.T, archive string) *debian {
	t.Helper()
	d := &debian{t: t, dir: newRootDir(t)}
	d.root = d.dir
	if out, err := exec.Command("tar", "--numeric-owner", "-C", d.dir, "-xf", archive).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, e2ekit.Tail(out, 10))
	}
	return d
}

// bootDebian unpacks the archive of a Debian system, and starts it.
func bootDebian(t *testing.T, archive string) *debian {
	t.Helper()
	d := unpackDebian(t, archive)
	cmd := exec.Command("sh", "-ec", `mount --make-rprivate /; mount -t proc proc "$0/proc"; ip link set lo up; echo up; exec sleep infinity`, d.dir)
	const namespaces = syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: namespaces, Pdeathsig: syscall.SIGKILL}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatalf("namespaces need root: %v", err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	if line, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		t.Fatalf("%q, %v\n%s", line, err, &stderr)
	}
	d.holder = cmd.Process.Pid
	return d
}

// powerOff cuts the system's link, so that its peers receive no resets, and kills all its processes.
func (d *debian) powerOff() {
	d.t.Helper()
	e2ekit.RunCommand(d.t, "nsenter", "--target", strconv.Itoa(d.holder), "--net", "ip", "link", "set", "eth0", "down")
	if err := syscall.Kill(d.holder, syscall.SIGKILL); err != nil {
		d.t.Fatal(err)
	}
}

// command returns a command that runs a shell script as root in the system.
func (d *debian) command(script string) *exec.Cmd {
	return exec.Command("nsenter", "--target", strconv.Itoa(d.holder), "--mount", "--cgroup", "--net", "--pid", "--uts",
		"chroot", d.root, "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive", "HOME=/root",
		"sh", "-ec", script)
}

// run runs a shell script, which must succeed, and returns its output.
func (d *debian) run(script string) string {
	d.t.Helper()
	out, err := d.command(script).CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %v\n%s", script, err, e2ekit.Tail(out, 40))
	}
	return string(out)
}

// copyIn copies a file to the system's /tmp and returns its path there.
func (d *debian) copyIn(file string) (as string) {
	d.t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		d.t.Fatal(err)
	}
	as = "/tmp/" + filepath.Base(file)
	if err := os.WriteFile(d.dir+as, b, 0o644); err != nil {
		d.t.Fatal(err)
	}
	return as
}

// snapshot returns the mode and size of every file and directory, and the names of all users and
// groups. It omits the package managers' own files.
func (d *debian) snapshot() map[string]string {
	d.t.Helper()
	found := map[string]string{}
	own := regexp.MustCompile(`^/(proc|dev|run|tmp|root|var/cache|var/lib/(apt|dpkg|rpm)|var/log/(apt|dpkg\.log|alternatives\.log))(/|$)|^/etc/(passwd|shadow|group|gshadow|subuid|subgid)-?$`)
	err := filepath.WalkDir(d.dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(path, d.dir)
		if own.MatchString(name) {
			if e.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		info, err := e.Info()
		if err == nil && !e.IsDir() {
			found[name] = fmt.Sprintf("%s %d bytes", info.Mode(), info.Size())
		} else {
			found[name] = info.Mode().String()
		}
		return err
	})
	if err != nil {
		d.t.Fatal(err)
	}
	for _, file := range []string{"passwd", "group"} {
		b, err := os.ReadFile(filepath.Join(d.dir, "etc", file))
		if err != nil {
			d.t.Fatal(err)
		}
		for line := range strings.Lines(string(b)) {
			name, _, _ := strings.Cut(line, ":")
			found[file+" "+name] = ""
		}
	}
	return found
}

// unit is a service described by a systemd unit file in the system.
type unit struct {
	d       *debian
	file    string
	lines   map[string][]string
	manager *e2ekit.ServiceManager
	ended   chan error // receives the result when the service exits
}

// loadUnit reads a unit file and its drop-ins.
func (d *debian) loadUnit(file string) *unit {
	d.t.Helper()
	text := d.run(fmt.Sprintf("cat %s; cat /etc/systemd/system/%s.d/*.conf 2>/dev/null || true", file, filepath.Base(file)))
	u := &unit{d: d, file: file, lines: map[string][]string{}}
	for line := range strings.Lines(text) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(key, "#") {
			u.lines[key] = append(u.lines[key], value)
		}
	}
	return u
}

func (u *unit) singleValue(key string) string {
	u.d.t.Helper()
	if len(u.lines[key]) != 1 {
		u.d.t.Fatalf("%s has %d lines %s=, want one", u.file, len(u.lines[key]), key)
	}
	return u.lines[key][0]
}

// capabilities returns the values of a key in the syntax of setpriv.
func (u *unit) capabilities(key string) string {
	names := strings.Fields(strings.ToLower(strings.Join(u.lines[key], " ")))
	return "-all," + strings.ReplaceAll(strings.Join(names, ","), "cap_", "+")
}

// start emulates systemd: it sets up the unit's directories, limits, user, capabilities and environment, and runs
// ExecStart. It returns when the service reports that it is ready.
func (u *unit) start() {
	t := u.d.t
	t.Helper()
	user, state, logs := u.singleValue("User"), "/var/lib/"+u.singleValue("StateDirectory"), "/var/log/"+u.singleValue("LogsDirectory")
	u.d.run(fmt.Sprintf(`for dir in %s %s; do mkdir -p "$dir"; chown %s: "$dir"; done; chmod %s %[1]s`, state, logs, user, u.singleValue("StateDirectoryMode")))
	notify := "/run/notify" + strconv.Itoa(len(t.Name()))
	os.Remove(u.d.dir + notify)
	u.manager = e2ekit.NewServiceManager(t, u.d.dir+notify)
	if err := os.Chmod(u.d.dir+notify, 0o777); err != nil {
		t.Fatal(err)
	}
	// Fall back to the hard limit if raising the open-file limit is not permitted.
	cmd := u.d.command(fmt.Sprintf(`umask %s; ulimit -n %s 2>/dev/null || ulimit -n "$(ulimit -H -n)"; echo $$ >/run/quorate.pid
exec setpriv --reuid=%s --regid=%[3]s --init-groups --inh-caps=%[9]s --ambient-caps=%[9]s --bounding-set=%[10]s \
	env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin LANG=C.UTF-8 \
	USER=%[3]s LOGNAME=%[3]s HOME="$(getent passwd %[3]s | cut -d: -f6)" SHELL="$(getent passwd %[3]s | cut -d: -f7)" \
	STATE_DIRECTORY=%s LOGS_DIRECTORY=%s NOTIFY_SOCKET=%s WATCHDOG_USEC=%s000000 %s`,
		u.singleValue("UMask"), u.singleValue("LimitNOFILE"), user, state, logs, notify, u.singleValue("WatchdogSec"), u.singleValue("ExecStart"),
		u.capabilities("AmbientCapabilities"), u.capabilities("CapabilityBoundingSet")))
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	u.ended = make(chan error, 1)
	go func() { u.ended <- cmd.Wait() }()
	for late := time.After(e2ekit.Timeout); ; {
		select {
		case m := <-u.manager.Notifications:
			if strings.Contains(m, "READY=1") {
				return
			}
		case err := <-u.ended:
			t.Fatalf("the service ended before it was ready: %v\n%s", err, e2ekit.Tail(log.Bytes(), 20))
		case <-late:
			cmd.Process.Kill()
			<-u.ended
			t.Fatalf("the service does not say that it is ready:\n%s", e2ekit.Tail(log.Bytes(), 20))
		}
	}
}

// reload runs the unit's ExecReload commands.
func (u *unit) reload() {
	u.d.t.Helper()
	for _, command := range u.lines["ExecReload"] {
		u.d.run("MAINPID=$(cat /run/quorate.pid); " + command)
	}
	u.manager.WaitNotification("RELOADING=1")
	u.manager.WaitNotification("READY=1")
}

// stop stops the service as systemd would, and expects exit code 0.
func (u *unit) stop() {
	u.d.t.Helper()
	u.d.run("kill -TERM $(cat /run/quorate.pid)")
	select {
	case err := <-u.ended:
		if err != nil {
			u.d.t.Errorf("the service ended with %v", err)
		}
	case <-time.After(e2ekit.Timeout):
		u.d.t.Fatal("the service does not stop")
	}
}

// checkServes checks the installed version, then that a worker can register and receives a request.
func (d *debian) checkServes(version string) {
	d.t.Helper()
	if out := d.run("quorate version"); !strings.HasPrefix(out, "quorate "+version+" (") {
		d.t.Errorf("quorate version: %s, want %s", out, version)
	}
	worker := d.command("echo $$ >/run/worker.pid; exec chroot --userspec=nobody: / quorate demo worker --name w1 --mcmp 127.0.0.1:6666")
	if err := worker.Start(); err != nil {
		d.t.Fatal(err)
	}
	defer func() {
		d.run("kill -TERM $(cat /run/worker.pid)")
		worker.Wait()
	}()
	e2ekit.WaitFor(d.t, e2ekit.Timeout, "a request to be routed", func() error {
		out, err := exec.Command("nsenter", "--target", strconv.Itoa(d.holder), "--net",
			"curl", "-sS", "--max-time", "10", "http://127.0.0.1:8080/shop/").CombinedOutput()
		if err == nil && !strings.HasPrefix(string(out), "worker w1, context /shop, ") {
			err = fmt.Errorf("%s", out)
		}
		return err
	})
	if out := d.run("quorate status"); !strings.HasPrefix(out, "Standalone") || !strings.Contains(out, "1 worker, 1 available") {
		d.t.Errorf("quorate status: %s", out)
	}
}
