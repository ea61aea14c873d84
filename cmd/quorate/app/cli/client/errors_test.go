package client

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func TestErrorResponsesGetACodeAndAHint(t *testing.T) {
	for _, test := range []struct {
		status      int
		body, token string
		code        endpoint.Code
		hint        string
	}{
		{409, `{"code": "settings_changed", "detail": "other words"}`, "", endpoint.SettingsChanged, ""},
		{404, `{"code": "not_found", "detail": "no endpoint has the path", "hint": "Look again"}`, "", endpoint.NotFound, "Look again"},
		{401, `{"code": "token_unverified", "detail": "not ready"}`, "t", endpoint.TokenUnverified, "Try again when"},
		{401, `{"code": "unauthorized", "detail": "no"}`, "t", endpoint.Unauthorized, "Provide a different token"},
		{401, `{"code": "unauthorized", "detail": "no"}`, "", endpoint.Unauthorized, "Provide a token"},
		{404, `{"code": "unknown_endpoint", "detail": "no endpoint has the path /x"}`, "", endpoint.UnknownEndpoint, "older version"},
		{400, `{"code": "unknown_parameter", "detail": "unknown query parameter x"}`, "", endpoint.UnknownParameter, "older version"},
		{409, `{"detail": "an unsupported release sends no code"}`, "", "", "older version"},
	} {
		c := &Client{token: test.token}
		err := c.StatusError(api.GetStatus.Request(api.AtRequest{}), test.status, []byte(test.body))
		hinted, _ := errors.AsType[textfmt.Hinted](err)
		hintMatches := strings.Contains(hinted.Hint, test.hint) && (hinted.Hint == "") == (test.hint == "")
		if endpoint.CodeOf(err) != test.code || StatusCodeOf(err) != test.status || !hintMatches {
			t.Errorf("%s: code %q, status %d, hint %q", test.body, endpoint.CodeOf(err), StatusCodeOf(err), hinted.Hint)
		}
	}
}

func TestResponsesOfOtherServersGetAHint(t *testing.T) {
	c := &Client{Addr: "lb1:7302", base: "http://lb1:7302"}
	for body, want := range map[string]string{
		"<html>Bad Request</html>":                        hintAdminPort,
		`{"error": "bad"}`:                                hintAdminPort,
		"Client sent an HTTP request to an HTTPS server.": "--addr https://lb1:7302",
	} {
		err := c.StatusError(api.GetStatus.Request(api.AtRequest{}), http.StatusBadRequest, []byte(body))
		if hinted, _ := errors.AsType[textfmt.Hinted](err); !strings.Contains(hinted.Hint, want) {
			t.Errorf("%s: %v, hint %q", body, err, hinted.Hint)
		}
	}
}

func TestErrorsOfOtherServersAreNotMisread(t *testing.T) {
	closed := httptest.NewServer(nil)
	closed.Close()
	for _, c := range []struct {
		base       string
		status     int
		body, want string
	}{
		{closed.URL, 400, "use HTTPS", "lb1 requires TLS"},
		{"https://lb1", 400, "use HTTPS", "lb1/x: 400 Bad Request"},
		{"http://lb1", 403, "use HTTPS", "lb1/x: 403 Forbidden"},
		{"http://lb1", 403, `{"detail": "no", "code": 7}`, "lb1/x: 403 Forbidden"},
	} {
		client := Client{Addr: "lb1", base: c.base}
		err := client.StatusError(endpoint.Request{Target: "/x"}, c.status, []byte(c.body))
		if err.Error() != c.want {
			t.Errorf("got %q, want %q", err, c.want)
		}
	}
}
