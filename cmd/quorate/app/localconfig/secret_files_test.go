package localconfig

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/raftnode"
)

func TestCheckFilesReportsEachInvalidFile(t *testing.T) {
	if err := CheckFiles(configWithCredentials(t)); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{
		"cluster.secret_file", "acme.key_file", "mcmp.tokens_file", "mcmp.advertise.security_key_file",
		"upstream.ajp.secret_file", "admin.tokens_file", "tracing.headers_file",
	} {
		c := configWithCredentials(t)
		if err := os.Remove(key); err != nil {
			t.Fatal(err)
		}
		if got, _ := errors.AsType[config.Errors](CheckFiles(c)); len(got.List) != 1 || got.List[0].Key != key {
			t.Errorf("without %s: %+v", key, got.List)
		}
	}
}

func TestFileErrorNamesTheFileOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	for text, reason := range map[string]string{"": "the file contains no tokens", "\nops": "line 2: expected NAME ROLE HASH"} {
		writeFile(t, "tokens", text)
		_, err := ReadKeyFile("admin.tokens_file", "tokens", admin.ReadTokens)
		if want := "admin.tokens_file: tokens: " + reason; fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestDerivedKeysKeepTheOrderOfTheSecrets(t *testing.T) {
	first, second, own := raftnode.Secret{31: 1}, raftnode.Secret{31: 2}, raftnode.Secret{31: 3}
	if got := GossipKeys([]raftnode.Secret{first, second}); !reflect.DeepEqual(got, [][]byte{first.GossipKey(), second.GossipKey()}) {
		t.Errorf("the gossip keys are %x", got)
	}
	c := configWithCredentials(t)
	if got, err := ACMEKeyring(c); err != nil || !slices.Equal(got.IDs(), autotls.NewKeyring(first, second, own).IDs()) {
		t.Errorf("the keyring is %v, %v", got, err)
	}
	writeFile(t, "cluster.secret_file", "")
	if _, err := ACMEKeyring(c); err == nil {
		t.Error("the keyring ignores an invalid cluster secret")
	}
}

func TestInvalidBindingIsReportedWithItsLine(t *testing.T) {
	c := configWithCredentials(t)
	if err := os.WriteFile(c.MCMP.TokensFile, []byte("# teams\nold # revoked\ns3cret balancer=shop,blog\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	err := CheckFiles(c)
	if err == nil || !strings.Contains(err.Error(), "line 3: must be TOKEN balancer=NAME") || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("got %v, want the line without its token", err)
	}
}
