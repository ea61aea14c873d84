package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/profiling"
)

// The default and the limit of ProfileRequest.Seconds.
const (
	DefaultProfileSeconds = 30
	MaxProfileSeconds     = 300
)

// ProfileRequest is the request for a profile that covers a period.
type ProfileRequest struct {
	Seconds int `query:"seconds" json:"-" min:"1" max:"300"` // the duration of the recording; the default is 30
}

// recordProfile returns the handler for a profile that covers a period. The recording stops when
// the client disconnects, its token is revoked or the server shuts down.
func recordProfile(record func(context.Context, time.Duration) ([]byte, error)) handler[ProfileRequest, endpoint.None] {
	return func(c *call, q *ProfileRequest) (endpoint.None, error) {
		return endpoint.None{}, c.sendProfile(func() ([]byte, error) {
			c.allowLongResponse()
			ctx, cancel := context.WithCancel(c.request.Context())
			defer cancel()
			defer context.AfterFunc(c.server.streams, cancel)()
			return record(ctx, time.Duration(cmp.Or(q.Seconds, DefaultProfileSeconds))*time.Second)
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
