package admin

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func TestChangeOfSitesWithAnImpactNeedsForce(t *testing.T) {
	impact := []string{"a.example/crm"}
	a := newSettingsAPI(t)
	a.cfg.Impact = func(_, _ *fsm.State) []string { return impact }
	a.cfg.Operate.Settle = func(text []byte, now *fsm.Settings) (*fsm.Settings, []api.SettingChange, error) {
		next, _, err := settleStatus(text, now)
		return next, []api.SettingChange{{Key: "shared.sites"}}, err
	}
	refusal := a.call("POST /api/v1/settings", "410").wantRejected(409, "")
	wantContains(t, refusal.Detail, "a.example/crm")
	wantContains(t, refusal.Hint, "--force")
	wantEqual(t, "the proposals", a.attempts, 0)
	for _, query := range []string{"dry_run=true", "force=true"} {
		wantEqual(t, query, decodeReply[api.Settings](a.call("POST /api/v1/settings?"+query, "410"), 200).Impact, impact)
	}
	impact = nil
	a.call("POST /api/v1/settings", "411").wantStatus(200)
}
