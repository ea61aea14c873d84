package localconfig

import (
	"crypto/sha256"
	"maps"
	"testing"

	"github.com/quorate/quorate/admin"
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
		l.Update(loadConfig(t, healthHeadersKey+".Authorization="+token), &Credentials{Taken: map[string]bool{adminTokensKey: true, mcmpTokensKey: true},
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
