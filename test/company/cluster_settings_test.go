package company

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/raftnode"
)

// requestSettings changes the settings through the admin API. It returns the body of a refusal, or "".
func (c *cluster) requestSettings(s *fsm.Settings, force bool) (refusal string) {
	shared := sharedsettings.ToConfigWithWorkers(s, c.state())
	for i, r := range shared.Rules { // the model omits the status, which a file always has
		shared.Rules[i].Status = http.StatusNotFound
		if r.Action == "redirect" {
			shared.Rules[i].Status = http.StatusFound
		}
	}
	return c.post(fmt.Sprintf("/api/v1/settings?force=%t", force), string(shared.Text()))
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
