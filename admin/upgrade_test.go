package admin

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestFinalizationPassesTheCallerAndTheDryRun(t *testing.T) {
	var calls []string
	a := newTestAPI(t, func(c *Config) {
		withTokens(c)
		c.Finalize = func(ctx context.Context, by, source string, q api.FinalizeRequest) (api.Finalized, error) {
			calls = append(calls, fmt.Sprintf("%s %s %t %t", by, source, q.DryRun, q.Force))
			return api.Finalized{From: 4, To: 6, Index: 9}, ctx.Err()
		}
	})
	a.callAs("drain", "POST /api/v1/upgrade/finalize", "").wantStatus(401)
	a.callAs("view", "POST /api/v1/upgrade/finalize?dry_run=true", "").wantStatus(200)
	wantBody(a.callAs("admin", "POST /api/v1/upgrade/finalize?force=true", ""), api.Finalized{From: 4, To: 6, Index: 9})
	wantEqual(t, "the calls", calls, []string{"view cli:view true false", "admin cli:admin false true"})
}

func TestFailedFinalizationReportsItsCause(t *testing.T) {
	for status, cause := range map[int]error{409: &api.Refused{Detail: "lb2 is not running"}, 503: errors.New("no leader")} {
		a := newTestAPI(t, func(c *Config) {
			c.Finalize = func(context.Context, string, string, api.FinalizeRequest) (api.Finalized, error) {
				return api.Finalized{}, cause
			}
		})
		wantEqual(t, "the detail", a.call("POST /api/v1/upgrade/finalize", "").wantError(status, "").Detail, cause.Error())
	}
}
