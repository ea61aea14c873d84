package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// apiError is an error response from the admin API.
type apiError struct {
	Addr     string
	status   int
	response endpoint.Error
}

func (e *apiError) Error() string {
	if e.response.Field != "" {
		return e.response.Detail // the arguments are invalid, so the replica's address is irrelevant
	}
	return e.Addr + ": " + e.response.Detail
}

// Unwrap lets endpoint.CodeOf find the code.
func (e *apiError) Unwrap() error { return &e.response }

// EarliestMoment is the method through which api.EarliestMoment finds the start of the history.
func (e *apiError) EarliestMoment() string { return e.response.Earliest }

// StatusCodeOf returns the status code of the API error in err's chain, or 0.
func StatusCodeOf(err error) int {
	if e, ok := errors.AsType[*apiError](err); ok {
		return e.status
	}
	return 0
}

// StatusError converts a response with a status other than 200 to an error, with a hint where
// possible.
func (c *Client) StatusError(request endpoint.Request, status int, body []byte) error {
	e := &apiError{Addr: c.Addr, status: status}
	if json.Unmarshal(body, &e.response) == nil && e.response.Detail != "" {
		if hint := c.hintFor(&e.response); hint != "" {
			return textfmt.WithHint(e, hint)
		}
		return e
	}
	if status == http.StatusBadRequest && bytes.Contains(body, []byte("HTTPS")) && strings.HasPrefix(c.base, "http://") {
		return c.withMissingFlags(fmt.Errorf("%s requires TLS", c.Addr))
	}
	return textfmt.WithHint(fmt.Errorf("%s%s: %d %s", c.Addr, request.Target, status, http.StatusText(status)), hintAdminPort)
}

const hintOlderReplica = "That replica probably runs an older version of quorate than this command"

func (c *Client) hintFor(e *endpoint.Error) string {
	switch e.Code {
	case endpoint.Unauthorized:
		if c.token == "" {
			return hintToken
		}
		return "Provide a different token with --token-file FILE. An admin can create one with `quorate tokens add NAME --role ROLE`"
	case endpoint.TokenUnverified:
		return "Try again when `quorate health` succeeds, or use a token from admin.tokens_file"
	case endpoint.UnknownEndpoint, endpoint.UnknownParameter, "": // every supported release sends a code
		return hintOlderReplica
	case endpoint.UnknownField:
		return hintOlderReplica + ". Upgrade it, or select an upgraded replica with --addr"
	}
	return e.Hint
}
