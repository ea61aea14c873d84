package console

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/requestlog"
)

func TestRequestsRequireTheDrainRole(t *testing.T) {
	list := func(context.Context, url.Values) (requestlog.Result, error) {
		return requestlog.Result{Requests: []requestlog.Request{{ID: "1", Path: "/private"}}}, nil
	}
	one := func(context.Context, string) (admin.RequestReport, error) {
		return admin.RequestReport{Request: &requestlog.Request{Path: "/private"}}, nil
	}
	pages := New(Config{Log: slog.New(slog.DiscardHandler), Status: sampleStatus, Requests: list, Request: one,
		Headline: func(*admin.Status) string { return "" }, Traffic: func(context.Context) (h admin.TrafficHistory) { return h }}).Pages()
	var tokens []admin.Token
	for _, role := range []string{"view", "drain"} {
		tokens = append(tokens, admin.Token{Name: role, Role: role, Hash: sha256.Sum256([]byte(role))})
	}
	base := startAdmin(t, admin.Config{Console: pages, Tokens: tokens, Requests: list, Request: one})
	for _, token := range tokens {
		for _, path := range []string{"/requests", "/requests/1", "/api/v1/requests", "/api/v1/requests/1"} {
			code, body := get(t, strings.Replace(base, "//", "//user:"+token.Name+"@", 1)+path)
			if want := token.Role == "drain"; (code == 200) != want || strings.Contains(body, "/private") != want {
				t.Errorf("%s with the %s role: %d %s", path, token.Role, code, body)
			}
		}
	}
}
