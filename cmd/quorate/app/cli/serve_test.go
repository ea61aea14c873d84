package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
)

// The startup banner shows the URL of the web console if the console is enabled.
func TestServePrintsConsoleURL(t *testing.T) {
	for _, c := range []struct{ set, admin, want string }{
		{"admin.console=true", "127.0.0.1:7302", "http://127.0.0.1:7302/"},
		{"admin.console=true", "[::]:7302", "http://127.0.0.1:7302/"},
		{"admin.console=true", "10.0.0.11:7302", "http://10.0.0.11:7302/"},
		{"admin.console=false", "127.0.0.1:7302", ""},
	} {
		conf, err := config.Load(config.Source{Set: []string{c.set}})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for line := range strings.Lines(readyText(conf, api.Addresses{Admin: c.admin}, 1)) {
			if fields := strings.Fields(line); len(fields) == 2 && fields[0] == "console" {
				got = fields[1]
			}
		}
		if got != c.want {
			t.Errorf("%s, %s: %q, want %q", c.set, c.admin, got, c.want)
		}
	}
}
