package fsm

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestRestoreRevivesNoToken(t *testing.T) {
	token := func(name, role string) Command {
		return Command{Op: OpToken, By: "ops", Token: &Token{Name: name, Role: role, Hash: name + "1"}}
	}
	added := mustAccept(t, raisedState(t, 5), token("bob", "view"), token("alice", "admin"))
	backup, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, added)))
	if err != nil || len(backup.Tokens()) != 2 || *backup.Tokens()[0] != *added.Tokens()[0] {
		t.Fatalf("after a snapshot: %v", err)
	}
	now := mustAccept(t, upgraded(added), token("alice", ""), token("carol", "drain"))
	plan := now.PlanRestore(backup, func(JVMRoute) bool { return false })
	if after := mustAccept(t, now, plan.Commands...); !slices.Equal(after.Tokens(), now.Tokens()) || len(plan.Skipped) != 1 || !strings.HasPrefix(plan.Skipped[0], "token alice:") {
		t.Errorf("%d tokens; skipped %q", len(after.Tokens()), plan.Skipped)
	}
	for _, c := range []Command{token("alice", ""), token("bob", "admin"), token("dave", "root"), token("", "view"), {Op: OpToken}} {
		if _, why := try(t, now, c); why == "" {
			t.Errorf("accepted: %+v", c.Token)
		}
	}
}

func TestFeaturesOfSchema5WaitForIt(t *testing.T) {
	settings := DefaultSettings()
	settings.Rules = []Rule{{RequestHeaderFiles: []Header{{"X-Key", "/etc/key"}}}}
	for _, version := range []uint16{3, 4, 5} {
		for _, c := range []Command{{Op: OpToken}, {Op: OpSettings, Settings: &settings}, startCommand("green"), {Op: OpDrain, Load: 1}} {
			if why := raisedState(t, version).NotYet(&c); (why == "") != (version == 5) {
				t.Errorf("%s in schema %d: %q", c.Op, version, why)
			}
		}
	}
}

func TestExpiredTokensAreDeletedAfterADayOrAtTheLimit(t *testing.T) {
	for _, schema := range []uint16{tokenExpirySchema - 1, tokenExpirySchema} {
		s := mustAccept(t, raisedState(t, schema), AddToken(Token{Name: "permanent", Role: "view"}))
		expiry := s.Time() + 3600_000
		for i := range maxTokens - 1 {
			s, _ = Preview(s, AddToken(Token{Name: strconv.Itoa(i), Role: "view", Expires: expiry + int64(i)}))
		}
		if isDue := s.Due() == expiry+expiredTokenMillis; isDue != (schema == tokenExpirySchema) {
			t.Errorf("schema %d: due at %d", schema, s.Due())
		}
		add, tick := AddToken(Token{Name: "next", Role: "view"}), Command{Op: OpTick}
		for _, c := range []struct {
			after   int64
			command Command
			want    int
		}{
			{-1, add, maxTokens},
			{9, add, maxTokens - 9},
			{expiredTokenMillis - 1, tick, maxTokens},
			{expiredTokenMillis, tick, maxTokens - 1},
			{2 * expiredTokenMillis, tick, 1},
		} {
			if schema < tokenExpirySchema {
				c.want = maxTokens
			}
			next, _, _ := Apply(s, Entry{Schema: 1, Time: expiry + c.after, Commands: []Command{c.command}})
			if got := len(next.Tokens()); got != c.want || next.Hash() != next.HashFromNothing() {
				t.Errorf("schema %d, %s after %d ms: %d tokens, want %d", schema, c.command.Op, c.after, got, c.want)
			}
		}
	}
}

func TestDeployTokenHasABalancerAndAwaitsSchema9(t *testing.T) {
	add := AddToken(Token{Name: "ci", Role: "deploy", Balancer: "shop"})
	if why := raisedState(t, 8).NotYet(&add); why != notRaisedYet {
		t.Errorf("in schema version 8: %q", why)
	}
	if _, result := Preview(raisedState(t, 8), add); result.Code == OK {
		t.Error("schema version 8 stores the token")
	}
	for _, token := range []Token{{Role: "deploy"}, {Role: "admin", Balancer: "shop"}, {Role: "deploy", Balancer: "a\nb"}} {
		token.Name = "ci"
		if _, why := try(t, raisedState(t, 9), AddToken(token)); why == "" {
			t.Errorf("accepted: %+v", token)
		}
	}

	added := mustAccept(t, raisedState(t, 9), add)
	backup, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, added)))
	if err != nil || backup.Tokens()[0].Balancer != "shop" {
		t.Fatalf("the snapshot lacks the balancer: %v", err)
	}
	renamed := added.Renamed(func(_, name string) string { return strings.ReplaceAll(name, "shop", "b1") })
	if got := renamed.Tokens()[0].Balancer; got != "b1" {
		t.Errorf("the pseudonym of the balancer is %q", got)
	}
}
