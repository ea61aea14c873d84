package localconfig

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/tls/dns01"
	"github.com/quorate/quorate/config"
)

func solverOf(section *config.ACMEDNS) (*dns01.Solver, error) {
	var c config.Config
	c.Replica.Name = "lb1"
	c.ACME.DNS = section
	return DNSSolver(&c)
}

func writeTSIGKey(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "tsig.key")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestDNSSolverHasTheSettingsOfItsSection(t *testing.T) {
	const keyText = "hmac-sha256:quorate:c2VjcmV0"
	key, err := dns01.ParseKey(keyText)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		section config.ACMEDNS
		want    dns01.Solver
	}{
		"a server": {
			config.ACMEDNS{Server: "ns.example", TSIGKeyFile: writeTSIGKey(t, keyText), Resolvers: []string{"192.0.2.1", "192.0.2.2:5353"}},
			dns01.Solver{Server: "ns.example:53", Key: key, Resolvers: []string{"192.0.2.1:53", "192.0.2.2:5353"}},
		},
		"a command": {
			config.ACMEDNS{Command: []string{"hook"}, CommandTimeout: time.Second, PropagationTimeout: time.Minute, PropagationDelay: time.Hour},
			dns01.Solver{Command: []string{"hook"}, CommandTimeout: time.Second, PropagationTimeout: time.Minute, PropagationDelay: time.Hour},
		},
	} {
		if got, err := solverOf(&c.section); err != nil || !reflect.DeepEqual(got, &c.want) {
			t.Errorf("%s: got %+v and %v, want %+v", name, got, err, c.want)
		}
	}
}

func TestDNSSolverNamesWhatIsMissing(t *testing.T) {
	for want, section := range map[string]*config.ACMEDNS{
		"requires the section acme.dns in the configuration of lb1": nil,
		"acme.dns.tsig_key_file":                                    {TSIGKeyFile: filepath.Join(t.TempDir(), "absent")},
		"must contain one TSIG key":                                 {TSIGKeyFile: writeTSIGKey(t, "no key")},
	} {
		if _, err := solverOf(section); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
	}
}
