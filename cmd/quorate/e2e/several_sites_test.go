//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
)

// getSite requests the root of a site, and returns the status code and the worker.
func getSite(address, host string) (status int, worker string, err error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+address+"/", nil)
	if err != nil {
		return 0, "", err
	}
	request.Host = host
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	return response.StatusCode, response.Header.Get("X-Worker"), nil
}

// Two sites at / roll out to the same domain at once. The new version of one fails every request.
func TestRolloutsOfTwoSitesEndSeparately(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	traffic, mcmp := c.Addresses()
	names := []string{"git-blue", "git-green", "sso-blue", "sso-green"}
	for _, name := range names {
		site, domain, _ := strings.Cut(name, "-")
		e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: name, Contexts: []string{"/"}, Balancers: mcmp,
			Registration: func(conf *client.Config) {
				conf.Node.Domain = domain
				conf.Hosts[0].Aliases = []string{site + ".example"}
			},
			Intercept: func(w http.ResponseWriter, _ *http.Request) bool {
				w.Header().Set("X-Worker", name)
				if name == "sso-green" {
					w.WriteHeader(http.StatusInternalServerError)
				}
				return true
			}}).Register()
	}
	c.AwaitWorkersUp(names...)

	var gitCode, ssoCode int
	var commands sync.WaitGroup
	for host, code := range map[string]*int{"git.example": &gitCode, "sso.example": &ssoCode} {
		commands.Go(func() {
			*code, _, _ = c.RunCLI(0, "rollout", "start", host+"/", "--to", "green", "--steps", "50,100", "--interval", "1s", "--min-requests", "30")
		})
	}
	ended := make(chan struct{})
	go func() {
		commands.Wait()
		close(ended)
	}()
	requests := 0
	e2ekit.WaitFor(t, e2ekit.Timeout, "both rollouts to end", func() error {
		for _, address := range traffic {
			requests++
			status, worker, err := getSite(address, "git.example")
			if err != nil || status != http.StatusOK || !strings.HasPrefix(worker, "git") {
				t.Errorf("git.example: status %d from %q, %v", status, worker, err)
			}
			getSite(address, "sso.example")
		}
		select {
		case <-ended:
			return nil
		default:
			return fmt.Errorf("%+v", c.Status(0).Rollouts)
		}
	})
	if gitCode != 0 || ssoCode != 1 {
		t.Errorf("the exit codes are %d for git.example and %d for sso.example, want 0 and 1", gitCode, ssoCode)
	}
	t.Logf("figure: %d requests to the good site", requests)
	for host, want := range map[string]string{"git.example": "git-green", "sso.example": "sso-blue"} {
		c.WantOutput("rollout finish "+host+"/", 0)
		for _, address := range traffic {
			_, worker, err := getSite(address, host)
			if worker != want {
				t.Errorf("%s is served by %q, want %s: %v", host, worker, want, err)
			}
		}
	}
}
