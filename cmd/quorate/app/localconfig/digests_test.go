package localconfig

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
)

func TestComparedSettingsExist(t *testing.T) {
	cfg := loadConfig(t)
	for _, path := range comparedSettings {
		if len(cfg.Values(path)) == 0 {
			t.Errorf("%s is not a setting", path)
		}
	}
}

// Without a cluster secret, the digests cover the names and numbers of tokens, but nothing confidential.
func TestUnkeyedDigestsOmitSecrets(t *testing.T) {
	digests := func(name, token string) map[string]string {
		var l Digests
		l.Update(loadConfig(t, healthHeadersKey+".Authorization="+token), &Credentials{Taken: map[string]bool{config.AdminTokensKey: true, config.MCMPTokensKey: true},
			Admin: []admin.Token{{Name: name, Hash: sha256.Sum256([]byte(token))}}, MCMP: []string{token}})
		return l.Published().ByKey
	}
	if !maps.Equal(digests("ops", "one"), digests("ops", "two")) {
		t.Error("a digest depends on a token")
	}
	if maps.Equal(digests("ops", "one"), digests("alice", "one")) {
		t.Error("no digest depends on the name of a token")
	}
}

func TestKeyedDigestsCoverEachCredential(t *testing.T) {
	c := configWithCredentials(t)
	digests := func() map[string]string {
		read, err := ReadCredentials(c, c)
		if err != nil {
			t.Fatal(err)
		}
		var l Digests
		l.Update(c, &read)
		if got, want := l.Published().Secret, read.Secrets[0].String(); got != want {
			t.Errorf("the digests name the secret %q, want %q", got, want)
		}
		return l.Published().ByKey
	}
	edits := map[string]string{config.AdminTokensKey: fmt.Sprintf("ops view %064x", 5), config.MCMPTokensKey: "one\nthree", config.AJPSecretKey: "other"}
	for edited, text := range edits {
		before := digests()
		writeFile(t, edited, text)
		changed := digests()
		maps.DeleteFunc(changed, func(key, digest string) bool { return before[key] == digest })
		if len(changed) != 1 || changed[edited] == "" {
			t.Errorf("an edit of %s changed %v", edited, changed)
		}
	}
	for key := range digests() {
		if _, want := edits[key]; config.IsCredentialsKey(key) != want {
			t.Errorf("HasCredentials(%s) is not %t", key, want)
		}
	}

	c.Traffic.Listeners = nil
	if got := slices.Sorted(maps.Keys(digests())); !slices.Equal(got, []string{config.AdminTokensKey, config.MCMPTokensKey}) {
		t.Errorf("without traffic listeners: %q", got)
	}
	c.MCMP.Listeners = nil
	if got := slices.Sorted(maps.Keys(digests())); !slices.Equal(got, []string{config.AdminTokensKey}) {
		t.Errorf("without any listeners: %q", got)
	}
}

func TestDigestsCoverTheBindingsOfTokens(t *testing.T) {
	c := configWithCredentials(t)
	for _, isKeyed := range []bool{true, false} {
		digest := func(text string) string {
			if err := os.WriteFile(c.MCMP.TokensFile, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			read, err := ReadCredentials(c, c)
			if err != nil {
				t.Fatal(err)
			}
			if !isKeyed {
				read.Secrets = nil
			}
			var l Digests
			l.Update(c, &read)
			return l.Published().ByKey[config.MCMPTokensKey]
		}
		bound := digest("one balancer=shop")
		for text, wantSame := range map[string]bool{"one\t balancer=Shop": true, "one": false, "one balancer=blog": false, "two balancer=shop": !isKeyed} {
			if isSame := digest(text) == bound; isSame != wantSame {
				t.Errorf("%q, keyed %t: same is %t", text, isKeyed, isSame)
			}
		}
	}
}

func TestDigestsCoverTheBalancerOfADeployToken(t *testing.T) {
	digest := func(balancer string) string {
		var l Digests
		token := admin.Token{Name: "ci", Role: "deploy", Balancer: balancer}
		l.Update(loadConfig(t), &Credentials{Taken: map[string]bool{config.AdminTokensKey: true}, Admin: []admin.Token{token}})
		return l.Published().ByKey[config.AdminTokensKey]
	}
	if digest("shop") == digest("billing") {
		t.Error("the digest does not depend on the balancer")
	}
}
