package config

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestFloatingIPValidation(t *testing.T) {
	for text, want := range map[string]string{
		`shared: {floating_ips: [192.0.2.10, "2001:db8::10"]}`:                             "",
		`shared: {floating_ips: [192.0.2.10/24]}`:                                          "shared.floating_ips[0]: 192.0.2.10/24: must be an IP address",
		`shared: {floating_ips: [lb.example.org]}`:                                         "must be an IP address",
		`shared: {floating_ips: ["2001:db8::1%eth0"]}`:                                     "must be an IP address",
		`shared: {floating_ips: [127.0.0.2]}`:                                              "must be a unicast address",
		`shared: {floating_ips: [224.0.0.18]}`:                                             "must be a unicast address",
		`shared: {floating_ips: [255.255.255.255]}`:                                        "must be a unicast address",
		`shared: {floating_ips: ["fe80::1"]}`:                                              "must be a unicast address",
		`shared: {floating_ips: ["::"]}`:                                                   "must be a unicast address",
		`shared: {floating_ips: ["2001:db8::a", "2001:DB8:0::A"]}`:                         "is the same address as shared.floating_ips[0]",
		`shared: {floating_ips: [192.0.2.10, "::ffff:192.0.2.10"]}`:                        "is the same address as shared.floating_ips[0]",
		`{shared: {floating_ips: [192.0.2.10]}, cluster: {advertise_address: 192.0.2.10}}`: "cluster.advertise_address: 192.0.2.10: must not be a floating IP address",
		`{shared: {floating_ips: [192.0.2.10]}, cluster: {address: "192.0.2.10:7300"}}`:    "must not be a floating IP address",
	} {
		file := filepath.Join(t.TempDir(), "quorate.yaml")
		writeTestFile(t, file, text, 0o600)
		_, err := Load(Source{File: file})
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: error %v, want %q", text, err, want)
		}
	}
}
