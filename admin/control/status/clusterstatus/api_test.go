package clusterstatus_test

import (
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

func init() {
	clusterstatus.ServeAPI = func(t *testing.T, look func() clusterstatus.View, apply func(...fsm.Command) ([]fsm.Result, error)) string {
		replica := apitest.Replica{Look: look, Apply: apply}
		server, err := admin.Open(admin.Config{Address: "127.0.0.1:0", Allowed: apitest.Loopback, Control: replica.Control()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { server.Close() })
		return apitest.Serve(t, server, nil)
	}
}
