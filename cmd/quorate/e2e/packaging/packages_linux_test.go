//go:build check

package packaging

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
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
)

const (
	installedUnit   = "/usr/lib/systemd/system/quorate.service"
	installedSchema = "/usr/share/quorate/quorate.schema.json"
)

// Each package installs on a clean Debian, serves traffic when started as its unit specifies, and
// uninstalls cleanly.
func TestCheckPackagesInstallAndUninstall(t *testing.T) {
	t.Parallel() // safe in parallel: mostly single-threaded, and measures no timings
	rows := e2ekit.Report{T: t}
	defer rows.Print()
	began := time.Now()
	old, next := makePackages(t, "v0.9.0"), makePackages(t, "v0.9.1-rc1")
	rows.Add("make package, twice", "%s", textfmt.Seconds(time.Since(began)))
	for _, file := range slices.Sorted(maps.Values(next)) {
		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		rows.Add(filepath.Base(file), "%.1f MB", float64(info.Size())/1e6)
	}
	began = time.Now()
	clean := bootstrapDebian(t)
	rows.Add("a clean Debian", "%s", textfmt.Seconds(time.Since(began)))
	for name, try := range map[string]func(*debian){
		"deb":              func(d *debian) { testDeb(d, old["deb"], next["deb"]) },
		"rpm":              func(d *debian) { testRPM(d, next["rpm"]) },
		"head of the unit": func(d *debian) { testTarball(d, next["tar.gz"]) },
	} {
		t.Run(name, func(t *testing.T) {
			began := time.Now()
			try(bootDebian(t, clean))
			rows.Add(name, "installed, served, removed in %s", textfmt.Seconds(time.Since(began)))
		})
	}
}

// makePackages builds the packages and returns their paths by format.
func makePackages(t *testing.T, version string) map[string]string {
	t.Helper()
	dir := t.TempDir()
	runMake(t, e2ekit.Root, "", "package", "VERSION="+version, "DIST="+dir, "PLATFORMS=linux/"+runtime.GOARCH,
		"PGO=off") // PGO would recompile every package
	sums, err := os.ReadFile(filepath.Join(dir, "SHA256SUMS"))
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for line := range strings.Lines(string(sums)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if fmt.Sprintf("%x", sha256.Sum256(b)) != sum {
			t.Errorf("%s does not have the checksum of SHA256SUMS", name)
		}
		if strings.Contains(name, "~") {
			t.Errorf("GitHub would rename %s, which breaks the verification of its checksum", name)
		}
		for _, format := range []string{"deb", "rpm", "tar.gz"} {
			if strings.HasSuffix(name, "."+format) {
				found[format] = filepath.Join(dir, name)
			}
		}
	}
	if len(found) != 3 {
		t.Fatalf("SHA256SUMS has %s", sums)
	}
	return found
}

// testDeb installs, upgrades, removes and purges the package, and edits the configuration before
// the upgrade.
func testDeb(d *debian, old, next string) {
	t := d.t
	before := d.snapshot()
	d.run("apt-get install -y " + d.copyIn(old))
	d.run("quorate config check /etc/quorate/quorate.yaml")
	d.checkSchemaAt(installedSchema)
	for _, file := range []string{"/usr/share/quorate/floating-ips.conf", "/usr/share/man/man1/quorate-drain.1.gz", "/usr/share/bash-completion/completions/quorate",
		"/usr/share/zsh/vendor-completions/_quorate", "/usr/share/fish/vendor_completions.d/quorate.fish", "/usr/share/doc/quorate/copyright"} {
		if _, err := os.Stat(d.dir + file); err != nil {
			t.Error(err)
		}
	}
	u := d.loadUnit(installedUnit)
	u.start()
	d.checkServes("v0.9.0")
	d.run("echo '# changed by the operator' >>/etc/quorate/quorate.yaml")
	u.reload()
	u.stop()
	d.run("cd /var/log/quorate && echo line >access.log && chown quorate access.log && logrotate --force --state /dev/null /etc/logrotate.d/quorate && rm access.log.1")

	d.run("apt-get install -y " + d.copyIn(next))
	if out := d.run("tail -1 /etc/quorate/quorate.yaml"); out != "# changed by the operator\n" {
		t.Errorf("after the upgrade the configuration ends with %q", out)
	}
	u = d.loadUnit(installedUnit)
	u.start()
	d.checkServes("v0.9.1-rc1")
	u.stop()

	d.run("apt-get remove -y quorate")
	kept := regexp.MustCompile(`^(/var/lib/quorate|/var/log/quorate|/etc/quorate|/etc/quorate/quorate.yaml|/etc/logrotate.d/quorate|/etc/needrestart(/conf.d(/quorate.conf)?)?|passwd quorate|group quorate)$|^/var/lib/quorate/`)
	for _, name := range diffSnapshots(before, d.snapshot()) {
		if !kept.MatchString(name) {
			t.Errorf("after apt-get remove: %s", name)
		}
	}
	for _, file := range []string{"/etc/quorate/quorate.yaml", "/var/lib/quorate"} {
		if _, err := os.Stat(d.dir + file); err != nil {
			t.Errorf("apt-get remove must keep it: %v", err)
		}
	}
	d.run("apt-get purge -y quorate")
	if left := diffSnapshots(before, d.snapshot()); len(left) > 0 {
		t.Errorf("after apt-get purge: %s", left)
	}
}

// testRPM installs and erases the package with rpm, which runs its scriptlets.
func testRPM(d *debian, file string) {
	// RPM-based systems already have these directories.
	d.run("mkdir -p /usr/share/fish/vendor_completions.d /usr/share/zsh/site-functions")
	before := d.snapshot()
	rpm := func(args ...string) {
		d.t.Helper()
		out, err := exec.Command("rpm", append([]string{"--root", d.dir, "--nodeps"}, args...)...).CombinedOutput()
		if err != nil || bytes.Contains(out, []byte("error")) {
			d.t.Fatalf("rpm %s: %v\n%s", args, err, out)
		}
	}
	rpm("--install", file)
	d.checkSchemaAt(installedSchema)
	u := d.loadUnit(installedUnit)
	u.start()
	d.checkServes("v0.9.1-rc1")
	u.stop()
	rpm("--erase", "quorate")
	kept := regexp.MustCompile(`^(/var/lib/quorate|/var/log/quorate|passwd quorate|group quorate)$|^/var/lib/quorate/`)
	for _, name := range diffSnapshots(before, d.snapshot()) {
		if !kept.MatchString(name) {
			d.t.Errorf("after rpm --erase: %s", name)
		}
	}
}

// testTarball unpacks the tar.gz and runs the installation commands from the header comment of its
// unit file.
func testTarball(d *debian, file string) {
	top := "/tmp/" + strings.TrimSuffix(filepath.Base(file), ".tar.gz")
	d.run("cd /tmp && tar xzf " + d.copyIn(file))
	d.checkSchemaAt(top + "/deploy/quorate.schema.json")
	text, err := os.ReadFile(d.dir + top + "/deploy/quorate.service")
	if err != nil {
		d.t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(text), "\n[Unit]")
	commands := regexp.MustCompile(`(?m)^#   (.*)$`).FindAllStringSubmatch(head, -1)
	if len(commands) < 5 {
		d.t.Fatalf("%d commands in the unit's head", len(commands))
	}
	for _, c := range commands {
		// systemd is not running, so the test starts the service itself.
		d.run("cd " + top + " && " + strings.Replace(c[1], " --now", "", 1))
	}
	if out := d.run("systemctl is-enabled quorate.service"); out != "enabled\n" {
		d.t.Errorf("the service is %s", out)
	}
	u := d.loadUnit("/etc/systemd/system/quorate.service")
	u.start()
	d.checkServes("v0.9.1-rc1")
	u.stop()
}

// checkSchemaAt checks that the system has the JSON Schema of the configuration at path.
func (d *debian) checkSchemaAt(path string) {
	d.t.Helper()
	want, err := os.ReadFile(filepath.Join(e2ekit.Root, "deploy", "quorate.schema.json"))
	if err != nil {
		d.t.Fatal(err)
	}
	got, err := os.ReadFile(d.dir + path)
	if err != nil {
		d.t.Error(err)
	} else if !bytes.Equal(got, want) {
		d.t.Errorf("%s differs from the schema in the repository", path)
	}
}

// diffSnapshots returns the names that were added, removed or changed.
func diffSnapshots(before, after map[string]string) []string {
	var names []string
	for name, what := range after {
		if was, ok := before[name]; !ok || was != what {
			names = append(names, name)
		}
	}
	for name := range before {
		if _, ok := after[name]; !ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
