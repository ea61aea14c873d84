package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/internal/localuser"
	"github.com/quorate/quorate/internal/loopdetect"
)

func TestOtherLocalUsersCanOnlyView(t *testing.T) {
	s := startFullServer(t, func(*testConfig) {})
	ofOtherUser := context.WithValue(t.Context(), isUnprivilegedKey{}, func() bool { return true })
	for pattern, want := range expectedRoles {
		if want.role != api.RoleDrain && want.role != api.RoleAdmin {
			continue
		}
		method, target, body := exampleRequest(pattern)
		r := httptest.NewRequestWithContext(ofOtherUser, method, "http://localhost"+target, strings.NewReader(body))
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("X-Quorate-Request", "1")
		r.Header.Set(userHeader, "root")
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, r)
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), localuser.Advice()) {
			t.Errorf("%s: %d %s", pattern, w.Code, w.Body)
		}
		if code, changed := s.request(t, method, target, body, loopdetect.Passed, "1"); code != http.StatusForbidden || changed {
			t.Errorf("%s through the traffic port: %d, changed %t", pattern, code, changed)
		}
	}
}

func TestRemoteRoleAppliesOnlyToOtherHosts(t *testing.T) {
	for _, c := range []struct {
		onlyView     bool
		peer, target string
		code         int
	}{
		{true, "192.0.2.1:1", "/api/v1/status", http.StatusOK},
		{true, "192.0.2.1:1", "/api/v1/backup", http.StatusForbidden},
		{true, "127.0.0.1:1", "/api/v1/backup", http.StatusOK},
		{false, "192.0.2.1:1", "/api/v1/backup", http.StatusOK},
	} {
		s := startFullServer(t, func(cfg *testConfig) {
			cfg.RemoteClientsOnlyView, cfg.Allowed = c.onlyView, append(cfg.Allowed, netip.MustParsePrefix("192.0.2.0/24"))
		})
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost"+c.target, nil)
		r.RemoteAddr = c.peer
		r.Header.Set("X-Quorate-Request", "1")
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, r)
		if w.Code != c.code || strings.Contains(w.Body.String(), "in its container") != (c.code == http.StatusForbidden) {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}
