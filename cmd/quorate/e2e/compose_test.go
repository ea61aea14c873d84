//go:build e2e

package e2e

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/cli"
)

// The compose-go library must be able to load docker-compose.yml. `make check` also runs the file
// with docker-compose 1.29.
func TestComposeFileLoads(t *testing.T) {
	options, err := cli.NewProjectOptions([]string{"../../../docker-compose.yml"}, cli.WithName("quorate"))
	if err != nil {
		t.Fatal(err)
	}
	project, err := options.LoadProject(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	names := project.ServiceNames()
	if len(names) != 8 {
		t.Fatalf("services: %v", names)
	}
	built := 0
	for _, s := range project.Services {
		if s.Build != nil {
			built++
		}
		if s.Image != "quorate" {
			t.Errorf("%s: image %q, want the one that is built", s.Name, s.Image)
		}
	}
	if built != 1 {
		t.Errorf("%d services build the image, want one", built)
	}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		s := project.Services[name]
		if s.Hostname != name {
			t.Errorf("%s: hostname %q: the replica's name is its host's", name, s.Hostname)
		}
		if s.StopGracePeriod == nil || time.Duration(*s.StopGracePeriod) <= time.Minute {
			t.Errorf("%s: stop_grace_period %v: must be above the drain timeout of 60s", name, s.StopGracePeriod)
		}
		published := map[uint32]bool{}
		for _, p := range s.Ports {
			published[p.Target] = p.HostIP == "127.0.0.1"
		}
		if want := map[uint32]bool{8080: true, 6666: true, 7302: true}; !maps.Equal(published, want) {
			t.Errorf("%s: ports %v: want those of users, workers and operators, on loopback", name, s.Ports)
		}
		if s.HealthCheck == nil || len(s.HealthCheck.Test) != 3 || s.HealthCheck.Test[2] != "health" {
			t.Errorf("%s: health check %v", name, s.HealthCheck)
		}
		own := false
		for _, v := range s.Volumes {
			own = own || (v.Source == name && v.Target == "/var/lib/quorate")
		}
		if !own {
			t.Errorf("%s: no volume of its own: %v", name, s.Volumes)
		}
	}
}
