package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func loadSecondSite(item string) (*Config, error) {
	return LoadShared("q.yaml", []byte("shared:\n  sites:\n    - {hosts: [a.example], balancer: a}\n    - "+item+"\n"))
}

func TestMalformedSitesAreRefusedWithTheirLine(t *testing.T) {
	for item, want := range map[string]string{
		`{hosts: [A.example.], path: /, balancer: b}`:      "hosts[0]: A.example.: is already declared with the path / by shared.sites[0]",
		`{hosts: [b.example, B.example], balancer: b}`:     "hosts[1]: B.example: is listed twice",
		`{hosts: ["::1", "[0::1]"], balancer: b}`:          "is listed twice",
		`{hosts: ["*"], balancer: b}`:                      "must be a host name or *.DOMAIN",
		`{hosts: ["b.example:80"], balancer: b}`:           "without a port",
		`{hosts: [], balancer: b}`:                         "must list at least one host name",
		`{balancer: b}`:                                    "must list at least one host name",
		`{hosts: [b.example]}`:                             "is required",
		`{hosts: [b.example], balancer: B}`:                "balancer: B: must be",
		`{hosts: [b.example], path: b, balancer: b}`:       "path: b: must",
		`{hosts: [b.example], path: /b/*, balancer: b}`:    "must not contain *",
		`{hosts: [b.example], path: /b/../c, balancer: b}`: "path: /b/../c: ",
		`{hosts: [b.example], path: //, balancer: b}`:      "path: //: ",
	} {
		_, err := loadSecondSite(item)
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "q.yaml:4: shared.sites[1].") || !strings.Contains(got, want) {
			t.Errorf("%s: error %s, want %q in line 4", item, got, want)
		}
	}
}

func TestSitesAreCanonical(t *testing.T) {
	c, err := loadSecondSite(`{hosts: [A.example., "*.Bücher.example"], path: /b/, balancer: b}`)
	if err != nil {
		t.Fatal(err)
	}
	const want = "[{[a.example] / a} {[a.example *.xn--bcher-kva.example] /b b}]"
	if got := fmt.Sprint(c.Shared.Sites); got != want {
		t.Errorf("sites %s, want %s", got, want)
	}
}

func TestSiteLimits(t *testing.T) {
	for _, excess := range []int{0, 1} {
		var text strings.Builder
		text.WriteString("shared:\n  sites:\n")
		for i := range fsm.MaxSites + excess {
			fmt.Fprintf(&text, "    - {hosts: [h%d.example], balancer: a}\n", i)
		}
		_, err := LoadShared("q.yaml", []byte(text.String()))
		if (err != nil) != (excess > 0) || (err != nil && !strings.Contains(err.Error(), "exceeds the limit")) {
			t.Errorf("%d sites more than the limit: %v", excess, err)
		}

		path := "/" + strings.Repeat("a", fsm.MaxContext-1+excess)
		_, err = loadSecondSite("{hosts: [b.example], path: " + path + ", balancer: b}")
		if (err != nil) != (excess > 0) || (err != nil && !strings.Contains(err.Error(), "must be at most")) {
			t.Errorf("a path of %d bytes: %v", len(path), err)
		}
	}
}
