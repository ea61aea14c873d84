package localconfig

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/raftnode"
)

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// configWithCredentials changes to a new directory, and returns a configuration that names valid files
// in it. Except for the certificates, each file is named after its key.
func configWithCredentials(t *testing.T) *config.Config {
	t.Helper()
	chdirToCertDir(t)
	var set []string
	for key, text := range map[string]string{
		"cluster.secret_file":              fmt.Sprintf("%064x\n%064x\n", 1, 2),
		"acme.key_file":                    fmt.Sprintf("%064x\n", 3),
		"mcmp.tokens_file":                 "one\ntwo\n",
		"mcmp.advertise.security_key_file": " key \r\n",
		"admin.tokens_file":                fmt.Sprintf("ops view %064x\n", 4),
		"upstream.ajp.secret_file":         "secret\n",
		"tracing.headers_file":             "X-Key: 1\n",
	} {
		writeFile(t, key, text)
		set = append(set, key+"="+key)
	}
	c := loadConfig(t, set...)
	c.Cluster.TLS = config.ClusterTLS{CertFile: "a.pem", KeyFile: "a-key.pem", CAFile: "a.pem"}
	return c
}

func TestCredentialsAreReadOnlyFromFilesInEffect(t *testing.T) {
	c, empty := configWithCredentials(t), new(config.Config)
	got, err := ReadCredentials(c, c)
	want := Credentials{
		Taken:        map[string]bool{},
		MCMP:         []string{"one", "two"},
		AdvertiseKey: []byte(" key "),
		Admin:        []admin.Token{{Name: "ops", Role: "view", Hash: [32]byte{31: 4}}},
		Secrets:      []raftnode.Secret{{31: 1}, {31: 2}},
		Cluster:      got.Cluster,
	}
	for _, key := range CredentialKeys {
		want.Taken[key] = true
	}
	if err != nil || got.Cluster == nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	for name, conf := range map[string]*config.Config{"no files": empty, "files that await a restart": c} {
		got, err := ReadCredentials(empty, conf)
		if err != nil || !reflect.DeepEqual(got, Credentials{Taken: map[string]bool{}}) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestInvalidCredentialsAreNamed(t *testing.T) {
	for file, want := range map[string]string{
		"cluster.secret_file":              "cluster.secret_file: ",
		"a-key.pem":                        "cluster.tls: cluster certificate: ",
		"mcmp.tokens_file":                 "mcmp.tokens_file: contains no token",
		"mcmp.advertise.security_key_file": "security_key_file: the key must be ASCII",
		"admin.tokens_file":                "admin.tokens_file: the file contains no tokens",
	} {
		c := configWithCredentials(t)
		writeFile(t, file, "# café\n")
		if _, err := ReadCredentials(c, c); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
