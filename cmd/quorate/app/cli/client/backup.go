package client

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

// StateTimeout is the timeout for requests that transfer the whole state or thousands of rules.
const StateTimeout = time.Minute

// FetchBackup downloads the cluster state. The returned age is an upper bound on how stale the
// state is, or 0 if a quorum confirmed that the state is current.
func (c *Client) FetchBackup(ctx context.Context) (b []byte, age time.Duration, err error) {
	request := api.GetBackup.Request(endpoint.None{})
	resp, err := c.sendRequest(ctx, request)
	if err != nil {
		return nil, 0, err
	}
	defer resp.Body.Close()
	if b, err = io.ReadAll(resp.Body); err == nil && resp.StatusCode != http.StatusOK {
		err = c.StatusError(request, resp.StatusCode, b)
	}
	seconds, _ := strconv.Atoi(resp.Header.Get("Age")) // a missing header means 0
	return b, time.Duration(seconds) * time.Second, err
}
