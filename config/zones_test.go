package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestZoneValidation(t *testing.T) {
	const two = `zones: [{name: dc1, networks: [10.1.0.0/16]}, {name: dc2, networks: [10.1.2.0/24, "2001:db8::/32"]}]`
	var tooMany strings.Builder
	for i := range fsm.MaxZones + 1 {
		fmt.Fprintf(&tooMany, "{name: z%d}, ", i)
	}
	for _, x := range []struct{ text, want string }{
		{`{replica: {zone: dc2}, shared: {` + two + `, workers: [{name: w, url: "http://w", zone: dc1}]}}`, ""},
		{`replica: {zone: eu-west-1a}`, ""}, // the cluster can have the zone
		{`shared: {applications: [{context: /, locality: off}]}`, ""},
		{`shared: {applications: [{context: /, locality: near}]}`, "shared.applications[0].locality: near: must be auto or off"},
		{`shared: {zones: [{name: dc1, networks: [10.1.0.0/33]}]}`, "shared.zones[0].networks[0]: 10.1.0.0/33: "},
		{`shared: {zones: [{name: a, networks: [10.1.0.0/16]}, {name: b, networks: [10.1.9.9/16]}]}`,
			"shared.zones[1].networks[0]: 10.1.9.9/16: is already a network of the zone a"},
		{`shared: {zones: [{name: dc1}, {name: dc1}]}`, "shared.zones[1].name: dc1: is already the name of shared.zones[0]"},
		{`shared: {zones: [{networks: [10.1.0.0/16]}]}`, "shared.zones[0].name: "},
		{`shared: {zones: [{name: "dc 1"}]}`, "shared.zones[0].name: "},
		{`shared: {zones: [` + tooMany.String() + `]}`, "exceeds the limit of 32 zones"},
		{`{replica: {zone: dc3}, shared: {` + two + `}}`, "replica.zone: dc3: must be one of the names in shared.zones: dc1, dc2"},
		{`shared: {` + two + `, workers: [{name: w, url: "http://w", zone: DC1}]}`, "shared.workers[0].zone: DC1: must be one of"},
	} {
		file := filepath.Join(t.TempDir(), "quorate.yaml")
		writeTestFile(t, file, x.text, 0o600)
		_, err := Load(Source{File: file})
		if (err == nil) != (x.want == "") || (err != nil && !strings.Contains(err.Error(), x.want)) {
			t.Errorf("%s: error %v, want %q", x.text, err, x.want)
		}
	}
}
