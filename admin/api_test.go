package admin

import (
	"testing"

	"github.com/quorate/quorate/test/apitest"
)

// testAPI is a server whose handler is called directly.
type testAPI struct {
	*Server
	*apitest.Client
}

// newTestAPI returns a server with the workers of apitest.NewCluster and the newest log schema.
func newTestAPI(t *testing.T, change func(*testConfig)) *testAPI {
	t.Helper()
	return openTestAPI(t, apitest.NewCluster(t), change)
}

// openTestAPI returns a server that applies its changes to f.
func openTestAPI(t *testing.T, f *apitest.Cluster, change func(*testConfig)) *testAPI {
	t.Helper()
	s := openServer(t, withCluster(f, change))
	t.Cleanup(func() { s.Close() })
	return &testAPI{s, &apitest.Client{T: t, Handler: s, Cluster: f}}
}

// startAPI starts a server that applies its changes to f, and returns its URL.
func startAPI(t *testing.T, f *apitest.Cluster, change func(*testConfig)) string {
	t.Helper()
	return startServer(t, withCluster(f, change))
}

func withCluster(f *apitest.Cluster, change func(*testConfig)) func(*testConfig) {
	return func(c *testConfig) {
		c.Control = f.Control()
		if change != nil {
			change(c)
		}
	}
}
