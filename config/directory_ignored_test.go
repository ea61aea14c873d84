package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestIgnoredYAMLFilesAreRefused(t *testing.T) {
	for _, file := range []string{
		"teams/shop/access.yaml", "teams/shop/a/b/access.YML", "teams/shop.d/shop.yaml", "rules.yaml", "shared.yml", "team/shop.Yaml",
	} {
		_, got := loadCompany(t, map[string]string{file: "rules: []"})
		isNamed := strings.HasPrefix(got, file+":1: this file would be ignored")
		if !isNamed || !strings.Contains(got, ignoreAdvice) {
			t.Errorf("%s: got %q", file, got)
		}
	}
}

func TestEveryIgnoredFileIsNamed(t *testing.T) {
	_, got := loadCompany(t, map[string]string{"a.yaml": "", "teams/shop/b.yaml": ""})
	if !strings.HasPrefix(got, "a.yaml:1: ") || !strings.Contains(got, "\nteams/shop/b.yaml:1: ") {
		t.Error(got)
	}
}

func TestHiddenAndOtherFilesAreAccepted(t *testing.T) {
	for _, file := range []string{
		".github/workflows/apply.yml", ".git/x.yaml", ".gitlab-ci.yml", "teams/.old/shop.yaml", "teams/shop/.draft.yaml",
		"plan.json", "pages/503.html", "teams/shop/README", "teams/shop.yaml.orig",
	} {
		if _, got := loadCompany(t, map[string]string{file: "rules: []"}); got != "" {
			t.Errorf("%s: %s", file, got)
		}
	}
}

func TestSearchForIgnoredFilesFollowsSymbolicLinks(t *testing.T) {
	const shared, team = "settings/shared.yaml", "settings/teams/shop.yaml"
	for name, c := range map[string]struct {
		files   []string
		links   map[string]string // the targets, by path
		ignored string
	}{
		"a Kubernetes volume": {
			files: []string{"settings/..2027_01_05/shared.yaml", "settings/..2027_01_05/teams/shop.yaml"},
			links: map[string]string{"settings/..data": "..2027_01_05", shared: "..data/shared.yaml", "settings/teams": "..data/teams"},
		},
		"the target of a team's file": {
			files: []string{shared, "settings/teams/shop/all.yaml"},
			links: map[string]string{team: "shop/all.yaml"},
		},
		"a loop": {
			files: []string{shared, team},
			links: map[string]string{"settings/teams/self": ".", "settings/teams/up": ".."},
		},
		"a linked directory": {
			files:   []string{shared, team, "elsewhere/access.yaml"},
			links:   map[string]string{"settings/teams/shop": "../../elsewhere"},
			ignored: "settings/teams/shop/access.yaml",
		},
		"a broken link": {
			files:   []string{shared, team},
			links:   map[string]string{"settings/rules.yaml": "absent", "settings/result": "absent"},
			ignored: "settings/rules.yaml",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, file := range c.files {
				if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
					t.Fatal(err)
				}
				text := ""
				if filepath.Base(file) == operatorFile {
					text = "shared: {sites: [{hosts: [shop.example], balancer: shop}]}"
				}
				writeTestFile(t, file, text, 0o600)
			}
			for path, target := range c.links {
				if err := testenv.Symlink(filepath.FromSlash(target), path); err != nil {
					t.Skip("cannot create symbolic links:", err)
				}
			}
			_, err := LoadDirectory("settings")
			if c.ignored == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			got := filepath.ToSlash(fmt.Sprint(err))
			if !strings.HasPrefix(got, c.ignored+":1: this file would be ignored") || !strings.HasSuffix(got, ": 1 error") {
				t.Errorf("got %q, want only an error for %s", got, c.ignored)
			}
		})
	}
}
