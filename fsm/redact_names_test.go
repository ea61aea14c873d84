package fsm

import (
	"reflect"
	"strings"
	"testing"
)

func TestShortSecretNamesCountOnlyAsWords(t *testing.T) {
	for want, names := range map[bool]string{
		true:  "sig SIG X-Sig url_sig2 urlSig X-Amz-Signature pwd dbpwd pswd pw psk otp totp jwt hmac bearer cred creds %73ig t%6Fke%6e %zz-%73ig",
		false: "design signal DESIGN deSign sign_in assignee upward footprint searchmachine credit de%73ign % %7",
	} {
		for name := range strings.FieldsSeq(names) {
			if IsSecretName(name) != want || masking6.isSecretName(name) {
				t.Errorf("%s: got %t, and %t in earlier archives", name, IsSecretName(name), masking6.isSecretName(name))
			}
		}
	}
}

func TestSemicolonStartsASecretButDoesNotEndOne(t *testing.T) {
	for url, want := range map[string]string{
		"/?a=1;token=hush&b=2":    "/?a=1;token=*&b=2",
		"/?pwd=hu;sh":             "/?pwd=*",
		"/a;v=1;key=hush/b#sig=x": "/a;v=1;key=*/b#sig=*",
		"/keys;v=2?a=key;b=3":     "/keys;v=2?a=key;b=3",
		"/?a=1;sig=off":           "/?a=1;sig=off",
	} {
		if got := latestMasking.maskURL(url, false); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
		if got := masking6.maskURL(url, false); got != url {
			t.Errorf("%s: earlier archives have %s", url, got)
		}
	}
}

func signedRedirect(signature string) Command {
	return setRulesCommand(Rule{Action: "redirect", Status: 302, PathPrefix: "/" + signature, To: "/a;pw=x?token=t&sig=" + signature})
}

func TestArchivesStoreTheWiderMasksFromSchema8(t *testing.T) {
	const shown = "/a;pw=*?token=*&sig=*"
	s, _ := mustApply(t, stateWithSchema(t, 5), Entry{Schema: 5, Commands: []Command{signedRedirect("s")}})
	var r ArchiveRedactor
	for schema, want := range map[uint16]string{5: "/a;pw=x?token=t&sig=s", 6: "/a;pw=x?token=*&sig=s", 7: "/a;pw=x?token=*&sig=s", 8: shown} {
		archived := r.Redact(s, schema)
		if got := archived.Settings().Rules[0].To; got != want {
			t.Errorf("schema %d stores %s, want %s", schema, got, want)
		}
		if got := archived.Redacted().Settings().Rules[0].To; got != shown {
			t.Errorf("schema %d shows %s", schema, got)
		}
	}
}

func TestArchivesReplayAcrossTheChangeToWiderMasks(t *testing.T) {
	raise := func(version uint16) Command { return Command{Op: OpSchema, Origin: FromOperator, Version: version} }
	set, rejected := signedRedirect("new"), raise(8)
	rejected.By = "\n"
	var r ArchiveRedactor
	for _, schema := range []uint16{5, 6, 7, 8} {
		before, _ := mustApply(t, stateWithSchema(t, schema), Entry{Schema: schema, Commands: []Command{signedRedirect("old")}})
		for i, commands := range [][]Command{{set}, {raise(8)}, {set, raise(8)}, {raise(8), set}, {raise(7), set, raise(8)}, {rejected, set}} {
			e := Entry{Schema: schema, Commands: commands}
			after, _ := mustApply(t, before, e)
			archived := r.Redact(before, schema)
			replayed, _ := mustApply(t, archived, e.Archived(before))
			if want := r.Redact(after, after.Schema()); replayed.Hash() != want.Hash() {
				t.Errorf("schema %d: entry %d results in %+v, want %+v", schema, i, replayed.Settings().Rules, want.Settings().Rules)
			}
			if !e.MayUnmask() && !reflect.DeepEqual(e.Archived(archived), e.Archived(before)) {
				t.Errorf("schema %d: entry %d differs if it fills a gap", schema, i)
			}
		}
	}
}

func TestChangeOfOnlySecretsHasNoOtherEffectFromSchema8(t *testing.T) {
	settings := func(to string) *Settings {
		s := DefaultSettings()
		s.MaxWorkers, s.Rules = 1, []Rule{{Action: "redirect", Status: 302, To: to}}
		return &s
	}
	for _, c := range []struct {
		schema uint16
		to     string
		trims  bool
	}{{7, "/?key=new", true}, {8, "/?key=new", false}, {8, "/other?key=new", true}} {
		s := mustAccept(t, deployment(t, c.schema, "blue1", "blue2"),
			Command{Op: OpRemove, Route: "blue1", Whole: true}, Command{Op: OpRemove, Route: "blue2", Whole: true})
		s.putSettings(*settings("/?key=old")) // leaves more removed workers than the limit allows
		s = mustAccept(t, s, Command{Op: OpSettings, Settings: settings(c.to)})
		if to := s.Settings().Rules[0].To; to != c.to || (s.removed.Size == 1) != c.trims {
			t.Errorf("%+v: got %s and %d removed workers", c, to, s.removed.Size)
		}
	}
}

func TestSecretsInForwardedPathsAreMaskedAndDoNotAffectSites(t *testing.T) {
	for _, c := range []struct {
		rule           Rule
		masked, target string
	}{
		{Rule{RewritePath: "/shop/$1;pwd=hush"}, "/shop/$1;pwd=*", "/shop"},
		{Rule{RewritePath: "/shop;pwd=hush$1/a"}, "/shop;pwd=*/a", "/shop/a"},
		{Rule{RewritePath: "/keys;v=2;pwd=$1"}, "/keys;v=2;pwd=$1", "/keys"},
		{Rule{ReplacePrefix: "/shop;token=$hush"}, "/shop;token=*", "/shop"},
	} {
		s := &Settings{Rules: []Rule{c.rule}}
		masked := s.Redacted().Rules[0]
		if got := masked.RewritePath + masked.ReplacePrefix; got != c.masked {
			t.Errorf("got %s, want %s", got, c.masked)
		}
		if c.rule.rewriteTarget() != c.target || masked.rewriteTarget() != c.target {
			t.Errorf("%s leads to %s, and with its secret to %s, want %s", c.masked, masked.rewriteTarget(), c.rule.rewriteTarget(), c.target)
		}
		if maskingOf(7).maskSettings(s) != s {
			t.Errorf("%s: the archives of schema 7 have changed", c.masked)
		}
	}
}
