//go:build check

package openapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/e2ekit"
)

// A cluster is a trio whose admin API can require a token.
type cluster struct {
	*e2ekit.Cluster
	token string // has the admin role; empty if the replicas check no tokens
}

// startCluster starts three replicas, and the workers w1 to w3 with the applications /shop and /api.
func startCluster(t *testing.T, withTokens bool) *cluster {
	c := &cluster{Cluster: e2ekit.NewCluster(t, localcluster.Config{})}
	if withTokens {
		var root struct{ Token, Line string }
		c.Must(json.Unmarshal([]byte(e2ekit.Run(t, "tokens", "generate", "root", "--role", "admin", "-o", "json")), &root))
		file := filepath.Join(t.TempDir(), "tokens")
		c.WriteFile(file, root.Line+"\n")
		c.Set = append(c.Set, "admin.tokens_file="+file)
		c.token = root.Token
	}
	for i := range c.Replicas {
		c.StartReplica(i)
	}
	c.awaitStatus("three healthy voters", func(s api.Status) bool { return s.Cluster.Healthy && s.Cluster.FailureTolerance == 1 })
	_, balancers := c.Addresses()
	for _, name := range []string{"w1", "w2", "w3"} {
		e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: name, Contexts: []string{"/shop", "/api"}, Balancers: balancers}).Register()
	}
	c.awaitStatus("three workers", func(s api.Status) bool { return s.Workers.Usable == 3 && s.Workers.Contexts == 6 })
	return c
}

func (c *cluster) url() string { return "http://" + c.Replicas[0].Admin }

func (c *cluster) descriptionURL() string { return c.url() + api.GetOpenAPI.Path }

// Do sends a request with the token to the first replica.
func (c *cluster) Do(ctx context.Context, request endpoint.Request) ([]byte, error) {
	message, err := request.HTTP(ctx, c.url())
	if err != nil {
		return nil, err
	}
	message.Close = true
	if c.token != "" {
		message.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := http.DefaultClient.Do(message)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s: %s", request, response.Status, body)
	}
	return body, err
}

func (c *cluster) awaitStatus(what string, reached func(api.Status) bool) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, what, func() error {
		status, raw, err := api.GetStatus.Call(c.T.Context(), c, api.AtRequest{})
		if err == nil && !reached(status) {
			return fmt.Errorf("the status is %s", raw)
		}
		return err
	})
}
