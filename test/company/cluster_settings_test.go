package company

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/raftnode"
)

// requestSettings changes the settings through the admin API. It returns the body of a refusal, or "".
func (c *cluster) requestSettings(s *fsm.Settings, force bool) (refusal string) {
	c.requested.Store(s)
	return c.post(fmt.Sprintf("/api/v1/settings?force=%t", force), "shared: {}")
}

// post sends a request to the admin API. It returns the body of an error response, or "".
func (c *cluster) post(target, text string) (refusal string) {
	request, err := http.NewRequest(http.MethodPost, "http://"+c.address+target, strings.NewReader(text))
	c.must(err)
	request.Header.Set("X-Quorate-Request", "1")
	response, err := c.transport.RoundTrip(request)
	c.must(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	c.must(err)
	if response.StatusCode == http.StatusOK {
		return ""
	}
	return string(body)
}

// withSettingsChanges adds the callbacks that requestSettings needs.
func (c *cluster) withSettingsChanges(o admin.Operations) admin.Operations {
	o.Settle = func(_ []byte, now *fsm.Settings) (*fsm.Settings, []api.SettingChange, error) {
		next := c.requested.Load()
		var changes []api.SettingChange
		for _, key := range now.ChangedKeys(next) {
			changes = append(changes, api.SettingChange{Key: key})
		}
		return next, changes, nil
	}
	o.Unmet = func(*fsm.Settings) []string { return nil }
	o.Doubts = func(_, _ *fsm.State, _ []fsm.Command) []string { return nil }
	o.Hazards = whatif.Hazards
	o.Fixed.Hazards = func(_ []byte, _, _ *fsm.State) []*endpoint.Error { return nil }
	o.Fixed.Arrange = func([]byte, *fsm.State, *fsm.Settings) ([]fsm.Command, []api.SettingChange, error) {
		return nil, nil, nil
	}
	o.Fixed.Together = func(_ context.Context, commands []fsm.Command, _ bool) (uint64, error) {
		return 1, c.applySettings(commands[0].Settings)
	}
	return o
}

// fullStatus returns what `quorate status` shows, given the replica's counts of requests.
func (c *cluster) fullStatus(requests []errorrate.Application) api.Status {
	view := c.view()
	view.Members[0].Report.Applications = requests
	return clusterstatus.Build(&clusterstatus.Input{
		View:         view,
		State:        c.state(),
		Self:         api.Self{ID: "lb1", Name: "lb1", Ready: true},
		Config:       new(config.Config),
		LatestConfig: new(config.Config),
		Raft:         raftnode.Status{ClusterID: "company", Leader: "lb1", LeaderName: "lb1", Voters: 1},
		Deployed:     clusterstatus.CountDeployed(c.table.Nodes(), nil),
	})
}
