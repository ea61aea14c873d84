package ipset

import (
	"net/netip"
	"strings"
	"testing"
)

func TestUnionIntersectAndSubtract(t *testing.T) {
	read := func(text string) (n Set) {
		for f := range strings.FieldsSeq(text) {
			one, ok := Parse(f)
			if !ok {
				t.Fatal(f)
			}
			n = n.Union(one)
		}
		return n
	}
	show := func(n Set) string { return strings.Join(n.Strings(), " ") }
	for _, c := range []struct{ a, b, or, and, without string }{
		{"10.0.0.0/8", "10.1.0.0/16", "10.0.0.0/8", "10.1.0.0/16",
			"10.0.0.0/16 10.2.0.0/15 10.4.0.0/14 10.8.0.0/13 10.16.0.0/12 10.32.0.0/11 10.64.0.0/10 10.128.0.0/9"},
		{"10.1.0.0/16", "10.0.0.0/8", "10.0.0.0/8", "10.1.0.0/16", ""},
		{"10.1", "192.0.2.7 ::1", "10.1.0.0/16 192.0.2.7/32 ::1/128", "", "10.1.0.0/16"},
		{"2001:db8::/126", "2001:db8::2", "2001:db8::/126", "2001:db8::2/128", "2001:db8::/127 2001:db8::3/128"},
		{"localhost", "127.0.0.1", "127.0.0.1/32 ::1/128", "127.0.0.1/32", "::1/128"},
	} {
		a, b := read(c.a), read(c.b)
		left := Set(nil).Union(a.Subtract(b)) // Union sorts the result
		if show(a.Union(b)) != c.or || show(a.Intersect(b)) != c.and || show(left) != c.without {
			t.Errorf("%s, %s: %s; %s; %s", c.a, c.b, show(a.Union(b)), show(a.Intersect(b)), show(left))
		}
	}
}

func TestContainsRequiresWholeNetwork(t *testing.T) {
	n := Set{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	for text, want := range map[string]bool{"10.0.0.0/8": true, "10.1.0.0/16": true, "0.0.0.0/0": false, "11.0.0.0/8": false, "::1/128": true, "::/0": false} {
		if n.Contains(netip.MustParsePrefix(text)) != want {
			t.Errorf("%s: not %t", text, want)
		}
	}
}

func TestWithTextPrefixCoversMatchingAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"10.": "10.0.0.0/8", "10.1.": "10.1.0.0/16", "10.2": "10.2.0.0/16 10.20.0.0/14 10.24.0.0/14 10.28.0.0/15 10.200.0.0/13 10.208.0.0/12 10.224.0.0/11",
		"127.0.0.25": "127.0.0.25/32 127.0.0.250/31 127.0.0.252/30", "10.300": "", "10": "", "fe80:": "", "a.b.": "", "1.2.3.4.5": "",
	} {
		if n, ok := WithTextPrefix(text); (strings.Join(n.Strings(), " ") != want && ok) || ok != (want != "") {
			t.Errorf("%s: %v, %t", text, n, ok)
		}
	}
}
