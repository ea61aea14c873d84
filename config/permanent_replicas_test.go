package config

import (
	"strings"
	"testing"
)

func TestPermanentReplicasAreValidated(t *testing.T) {
	chdirToFixtures(t)
	for _, test := range []struct{ names, join, want string }{
		{"a,b,c", "", "requires cluster.join"},
		{"a,b,b", "a:7301", "must list at least 3 different names"},
		{"a,b,c/d", "a:7301", "c/d"},
	} {
		_, err := Load(Source{Set: []string{"cluster.secret_file=secret.txt", "cluster.bootstrap_expect=3",
			"cluster.join=" + test.join, "cluster.permanent_replicas=" + test.names}})
		if err == nil || !strings.Contains(err.Error(), "cluster.permanent_replicas") || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: error %v, want %q", test.names, err, test.want)
		}
	}
}
