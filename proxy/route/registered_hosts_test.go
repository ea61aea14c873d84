package route

import "testing"

func TestPublicHostPrefersTheFirstExactAlias(t *testing.T) {
	for aliases, want := range map[string]string{
		"localhost,default-host,*":          "",
		"localhost,Shop.example,b.example":  "shop.example",
		"*.a.example,*.b.example":           "www.a.example",
		"*.a.example,shop.example":          "shop.example",
		"192.0.2.1":                         "192.0.2.1",
		"default-host,[2001:db8::1],b.test": "[2001:db8::1]",
	} {
		w := newFixture()
		w.start(t, 1, aliases, 100, "/")
		if got := w.table.Node("w1").PublicHost(); got != want {
			t.Errorf("%s: got %q, want %q", aliases, got, want)
		}
	}
}

func TestWorkerHasTheAliasesOfAllVirtualHostsExceptTheCatchAll(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "*,a.example", 100, "/")
	w.start(t, 1, "*.b.example", 100, "/")
	for host, want := range map[string]bool{"a.example": true, "x.b.example": true, "b.example": false, "": false} {
		if w.table.Node("w1").DeclaresHost(host) != want {
			t.Errorf("%q: got %t", host, !want)
		}
	}
}
