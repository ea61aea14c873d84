package client

import "testing"

// A bare host means the admin port, and error messages show that port. A URL keeps its scheme's port.
func TestClientDefaultsToAdminPort(t *testing.T) {
	if e, err := parseAdminAddress("lb1", true); err != nil || e.base != "https://lb1:7302" {
		t.Errorf("with TLS: %+v, %v", e, err)
	}
	for addr, want := range map[string][2]string{
		"lb1":          {"http://lb1:7302", "lb1:7302"},
		"lb1:":         {"http://lb1:7302", "lb1:7302"},
		"lb1/one/":     {"http://lb1:7302/one", "lb1:7302"},
		"[::1]":        {"http://[::1]:7302", "[::1]:7302"},
		"::1":          {"http://[::1]:7302", "[::1]:7302"},
		"2001:db8::80": {"http://[2001:db8::80]:7302", "[2001:db8::80]:7302"},
		"fe80::1%eth0": {"http://[fe80::1%25eth0]:7302", "[fe80::1%eth0]:7302"},
		":7402":        {"http://127.0.0.1:7402", ":7402"}, "lb1:81": {"http://lb1:81", "lb1:81"},
		"http://lb1": {"http://lb1", "http://lb1"}, "https://lb1/one/": {"https://lb1/one", "https://lb1/one/"},
	} {
		if c, err := (&Options{Addr: addr}).NewClient(nil); err != nil || c.base != want[0] || c.Addr != want[1] {
			t.Errorf("%s: %+v, %v, want %s", addr, c, err, want)
		}
	}
}

func TestAdminAddressesAreCompletedOrRejected(t *testing.T) {
	for addr, want := range map[string]string{
		"::1":          "http://[::1]:7302",
		"192.0.2.1":    "http://192.0.2.1:7302",
		"lb1:admin":    "",
		"lb1:65536":    "",
		"http://:7302": "",
	} {
		if got, err := parseAdminAddress(addr, false); got.base != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q and %v, want %q", addr, got.base, err, want)
		}
	}
}
