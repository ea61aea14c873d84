package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// TestSearchForIgnoredFilesFollowsSymbolicLinks has the links that are accepted, such as those of Kubernetes.
func TestLinkToAForeignFileIsRefusedWithoutQuotingIt(t *testing.T) {
	for _, c := range []struct{ link, target, file string }{
		{"settings/teams/shop.yaml", "../../other.yaml", "other.yaml"},
		{"settings/teams/shop.yaml", "../../settings2/shop.yaml", "settings2/shop.yaml"},
		{"settings/teams/shop.yaml", "../.github/deploy.yaml", "settings/.github/deploy.yaml"},
		{"settings/teams/shop.yaml", "../operator.token", "settings/operator.token"},
		{"settings/teams", "../elsewhere", "elsewhere/shop.yaml"},
		{"settings/shared.yaml", "../other.yaml", "other.yaml"},
	} {
		t.Run(c.target, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, file := range []string{c.link, c.file} {
				if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			writeTestFile(t, c.file, "password: hush", 0o600)
			if filepath.Base(c.link) != operatorFile {
				writeTestFile(t, "settings/shared.yaml", "shared: {sites: [{hosts: [shop.example], balancer: shop}]}", 0o600)
			}
			if err := testenv.Symlink(filepath.FromSlash(c.target), c.link); err != nil {
				t.Skip("cannot create symbolic links:", err)
			}
			_, err := LoadDirectory("settings")
			if got := fmt.Sprint(err); !strings.Contains(got, "copy the file there") || strings.Contains(got, "hush") {
				t.Error(got)
			}
		})
	}
}
