package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/profiling"
)

// recordProfile returns the handler for a profile that covers a period. The recording stops when
// the client disconnects, its token is revoked or the server shuts down.
func recordProfile(record func(context.Context, time.Duration) ([]byte, error)) handler[api.ProfileRequest, endpoint.None] {
	return func(c *call, q *api.ProfileRequest) (endpoint.None, error) {
		return endpoint.None{}, c.sendProfile(func() ([]byte, error) {
			c.allowLongResponse()
			ctx, cancel := context.WithCancel(c.request.Context())
			defer cancel()
			defer context.AfterFunc(c.server.streams, cancel)()
			return record(ctx, time.Duration(cmp.Or(q.Seconds, api.DefaultProfileSeconds))*time.Second)
		})
	}
}

// snapshotProfile returns the handler for a profile of the present moment.
func snapshotProfile(take func() ([]byte, error)) handler[endpoint.None, endpoint.None] {
	return func(c *call, _ *endpoint.None) (endpoint.None, error) {
		return endpoint.None{}, c.sendProfile(take)
	}
}

// sendProfile responds with the result of take. A HEAD request takes no profile.
func (c *call) sendProfile(take func() ([]byte, error)) error {
	if c.request.Method == http.MethodHead {
		c.response.Header().Set("Content-Type", c.spec.MediaType)
		return nil
	}
	profile, err := take()
	if revoked := c.reauthorize(); revoked != nil {
		return revoked
	}
	switch {
	case errors.Is(err, profiling.ErrRunning):
		return endpoint.Errorf(endpoint.ProfileRunning, "%v on this replica; try again when it has finished", err)
	case err != nil && c.server.streams.Err() != nil:
		return endpoint.Errorf(endpoint.Unavailable, "the profile was canceled because the replica is shutting down")
	case err != nil:
		return err
	}
	c.response.Header().Set("Content-Type", c.spec.MediaType)
	c.response.Write(profile) // fails only if the client has disconnected
	return nil
}
