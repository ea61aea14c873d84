// Package deploy_test checks that quorate accepts the configuration files shipped in packages and
// containers.
package deploy_test

import (
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/raftnode"
)

// loadConfig loads a configuration from text, after replacing the secret file path secretAt with
// the path of a temporary file.
func loadConfig(t *testing.T, text, secretAt string) *config.Config {
	t.Helper()
	dir := t.TempDir()
	secret, file := filepath.Join(dir, "secret"), filepath.Join(dir, "quorate.yaml")
	if n := strings.Count(text, "secret_file: "+secretAt+"\n"); n != 1 {
		t.Fatalf("secret_file is %s in %d places, want one", secretAt, n)
	}
	text = strings.ReplaceAll(text, secretAt+"\n", secret+"\n")
	for name, content := range map[string]string{secret: raftnode.NewSecret().Text() + "\n", file: text} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	conf, err := config.Load(config.Source{File: file})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if len(conf.Warnings) > 0 {
		t.Errorf("warnings: %s", conf.Warnings)
	}
	return conf
}

func readFile(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// The packaged configuration is standalone. With all its examples uncommented, it describes a
// three-replica cluster.
func TestPackagedConfiguration(t *testing.T) {
	conf, err := config.Load(config.Source{File: "quorate.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	if len(conf.Warnings) > 0 || !conf.Standalone() {
		t.Errorf("want one replica without warnings: %s", conf.Warnings)
	}

	text := readFile(t, "quorate.yaml")
	examples := regexp.MustCompile(`(?m)^( *)#( *[a-z_]+:)`)
	conf = loadConfig(t, examples.ReplaceAllString(text, "$1$2"), "/etc/quorate/secret")
	if conf.Standalone() || conf.Cluster.BootstrapExpect != 3 {
		t.Error("the examples do not make a cluster of three")
	}
	checkNetworks(t, conf, "10.0.1.7")
	if len(conf.MCMP.AllowedCIDRs.Value) != 3 {
		t.Errorf("want loopback and one network for workers: %v", conf.MCMP.AllowedCIDRs.Value)
	}
	unit := readFile(t, "quorate.service")
	for _, file := range []string{conf.Log.Output, conf.AccessLog.Output} {
		folder := regexp.MustCompile(`(?m)^LogsDirectory=(.*)$`).FindStringSubmatch(unit)
		if folder == nil || filepath.ToSlash(filepath.Dir(file)) != "/var/log/"+folder[1] {
			t.Errorf("the unit does not let the service write to %s", file)
		}
	}
	if !strings.Contains(unit, " secret /etc/quorate/secret\n") {
		t.Error("the unit's head has another place for the secret")
	}
}

func TestContainerConfiguration(t *testing.T) {
	conf := loadConfig(t, readFile(t, "containers.yaml"), "/run/quorate/secret")
	checkNetworks(t, conf, "10.213.77.1")
	for _, network := range conf.MCMP.AllowedCIDRs.Or(nil) {
		if !network.Addr().IsLoopback() && !strings.Contains(readFile(t, "../docker-compose.yml"), "subnet: "+network.String()) {
			t.Errorf("workers can come from %s, which is not the network of the containers", network)
		}
	}
	if conf.Admin.RemoteRole != "view" {
		t.Error("every user of the host controls the cluster through the published port")
	}
}

// The packaging tests run the `docker run` command in the Dockerfile's header comment.
// docs/install.md must show the same command.
func TestDockerRunInInstallGuide(t *testing.T) {
	command := regexp.MustCompile(`docker run .* \\\n[# ]+(serve .*)`)
	tried, told := command.FindString(readFile(t, "../Dockerfile")), command.FindString(readFile(t, "../docs/install.md"))
	words := func(s string) string { return strings.Join(strings.Fields(strings.ReplaceAll(s, "#", "")), " ") }
	if tried == "" || words(tried) != words(told) {
		t.Errorf("docs/install.md has\n%s\nthe Dockerfile\n%s", told, tried)
	}
}

// checkNetworks checks that MCMP is allowed from the remote addresses and all of loopback. Debian
// resolves the host's own name to 127.0.1.1, so a worker on the same host connects from that
// address.
func checkNetworks(t *testing.T, conf *config.Config, remote ...string) {
	t.Helper()
	for _, worker := range append(remote, "127.0.1.1", "::1") {
		if !slices.ContainsFunc(conf.MCMP.AllowedCIDRs.Or(nil), func(p netip.Prefix) bool { return p.Contains(netip.MustParseAddr(worker)) }) {
			t.Errorf("a worker at %s is refused", worker)
		}
	}
}

// A process that a restart in place has replaced must neither delay the start after a crash, nor make
// needrestart restart the unit.
func TestOldProcessesDoNotDisturbTheUnit(t *testing.T) {
	for file, line := range map[string]string{
		"quorate.service":     "\nKillMode=mixed\n",
		"needrestart.conf":    "\n$nrconf{override_rc}{qr(^quorate\\.service$)} = 0;\n",
		"../.goreleaser.yaml": `/deploy/needrestart.conf", dst: /etc/needrestart/conf.d/quorate.conf`,
	} {
		if !strings.Contains(readFile(t, file), line) {
			t.Errorf("%s lacks %q", file, line)
		}
	}
}
