package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// fullRule returns a rule with every field of schema version 3 set.
func fullRule() Rule {
	yes, size := true, int64(2<<30)
	changes := HeaderChanges{Set: []Header{{"X-Real-IP", "$client_ip"}}, Add: []Header{{"X-Via", "a"}}, Remove: []string{"Proxy-User"}}
	return Rule{
		Hosts: []string{"*.shop.example"}, PathPrefix: "/api", Action: "redirect", Status: 301, To: "https://shop.example/", Balancer: "b",
		Path: "/api/x", Ports: []int{8443}, Methods: []string{"POST"}, Clients: []string{"10.0.0.0/8"}, Scheme: "https", KeepPath: true,
		AllowClients: []string{"all"}, ClientCertificate: "required", RedirectToHTTPS: &yes, ReplacePrefix: "/v2", BodyBytes: &size,
		ResponseTimeout: 600_000, RequestHeaders: changes, ResponseHeaders: changes, ErrorPages: []ErrorPage{{503, "We are back soon.\n"}},
	}
}

func setRulesCommand(rules ...Rule) Command {
	s := DefaultSettings()
	s.Rules = rules
	return Command{Op: OpSettings, Settings: &s}
}

// stateWithSchema returns an empty state in the given schema version.
func stateWithSchema(t *testing.T, version uint16) *State {
	s, _ := mustApply(t, New(), Entry{Schema: 1, Commands: []Command{{Op: OpSchema, Version: version}}})
	return s
}

// Until all replicas are upgraded, a rule with a new key is rejected and cannot be encoded.
func TestNewRulesWaitForAllReplicas(t *testing.T) {
	c := setRulesCommand(Rule{PathPrefix: "/", Action: "reject"}, Rule{PathPrefix: "/", AllowClients: []string{"all"}})
	const want = "shared.rules[1].allow_clients is new: upgrade all replicas first"
	for version := uint16(1); version <= SchemaVersion; version++ {
		s := stateWithSchema(t, version)
		next, res := mustApply(t, s, Entry{Schema: version, Commands: []Command{c}})
		_, err := EncodeEntry(Entry{Schema: version, Commands: []Command{c}})
		if version >= 3 {
			if res[0].Code != OK || len(next.Settings().Rules) != 2 || err != nil || s.NotYet(&c) != "" {
				t.Errorf("version %d: %+v, %v, %q", version, res[0], err, s.NotYet(&c))
			}
			continue
		}
		if res[0].Code != Mem || res[0].Mess != want || next.Hash() != s.Hash() || s.NotYet(&c) != notRaisedYet {
			t.Errorf("version %d: %+v, %q", version, res[0], s.NotYet(&c))
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("version %d: written: %v", version, err)
		}
	}
	// Older binaries accept these rules, but treat the asterisk as a literal character.
	for rule, want := range map[*Rule]string{
		{PathPrefix: "/", Action: "reject"}:                       "",
		{PathPrefix: "/adm*", Action: "reject"}:                   notRaisedYet,
		{Hosts: []string{"*"}, PathPrefix: "/", Action: "reject"}: notRaisedYet,
	} {
		c := setRulesCommand(*rule)
		if got := stateWithSchema(t, 2).NotYet(&c); got != want || stateWithSchema(t, 3).NotYet(&c) != "" {
			t.Errorf("%+v: %q, want %q", rule, got, want)
		}
		if _, res := mustApply(t, stateWithSchema(t, 2), Entry{Schema: 2, Commands: []Command{c}}); res[0].Code != OK {
			t.Errorf("%+v: older programs take it, this one does not: %+v", rule, res[0])
		}
	}
}

// The keys of schema version 4 are refused until the last replica is upgraded, and then survive the log and a snapshot.
func TestSchema4KeysRequireAllReplicasUpgraded(t *testing.T) {
	for key, set := range map[string]func(*Settings){
		"shared.rules[0].rewrite_response": func(s *Settings) { s.Rules = []Rule{{PathPrefix: "/", RewriteResponse: new(bool)}} },
		"shared.rules[0].root":             func(s *Settings) { s.Rules = []Rule{{PathPrefix: "/", Action: "files", Root: "/srv"}} },
		"shared.rules[0].compress":         func(s *Settings) { s.Rules = []Rule{{PathPrefix: "/", Compress: new(bool)}} },
		"shared.affinity.same_site":        func(s *Settings) { s.Affinity.SameSite = "lax" },
		"shared.affinity.secure":           func(s *Settings) { s.Affinity.Secure = new(bool) },
	} {
		c := setRulesCommand()
		set(c.Settings)
		want := key + " is new: upgrade all replicas first"
		for version := uint16(1); version < 4; version++ {
			s, e := stateWithSchema(t, version), Entry{Schema: version, Commands: []Command{c}}
			if next, res := mustApply(t, s, e); res[0].Mess != want || s.NotYet(&c) != notRaisedYet || next.Hash() != s.Hash() {
				t.Errorf("%s in version %d: %+v, NotYet %q", key, version, res[0], s.NotYet(&c))
			}
			if _, err := EncodeEntry(e); err == nil {
				t.Errorf("%s was encoded in version %d", key, version)
			}
		}
		raw, err := EncodeEntry(Entry{Schema: 4, Commands: []Command{c}})
		if err != nil {
			t.Fatal(err)
		}
		e, err := DecodeEntry(raw)
		if err != nil {
			t.Fatal(err)
		}
		s, _ := mustApply(t, stateWithSchema(t, 4), e)
		restored, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
		if err != nil {
			t.Fatal(err)
		}
		if s.NotYet(&c) != "" || !reflect.DeepEqual(restored.Settings(), c.Settings) {
			t.Errorf("%s in version 4: %+v, NotYet %q", key, restored.Settings(), s.NotYet(&c))
		}
	}
}

// Rules that older binaries support keep their old encoding. Newer rules survive a round trip
// through an entry and through a snapshot.
func TestRuleEncodingRoundTrip(t *testing.T) {
	old := Rule{Hosts: []string{"h"}, PathPrefix: "/", Action: "reject", Status: 403}
	bytesOf := func(r Rule) []byte {
		x := getScratch()
		defer scratchPool.Put(x)
		ruleFields.write(x, &r)
		return bytes.Clone(x.Buffer)
	}
	if b := bytesOf(old); b[0] != 0x96 {
		t.Errorf("an old rule is written as %x", b)
	}
	old.Path = "/x"
	if b := bytesOf(old); b[0] != 0x97 {
		t.Errorf("a new rule is written as %x", b)
	}

	e := Entry{Schema: 3, Commands: []Command{setRulesCommand(old, fullRule())}}
	raw, err := EncodeEntry(e)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := DecodeEntry(raw); err != nil || !reflect.DeepEqual(again, e) {
		t.Errorf("%+v came back as %+v, %v", e, again, err)
	}
	raw[1] = 2 // change the entry's schema version to 2
	if _, err := DecodeEntry(withChecksum(raw[:len(raw)-4])); !errors.Is(err, canonical.ErrNotCanonical) {
		t.Errorf("an entry of version 2 with new rules: %v", err)
	}
	s, _ := mustApply(t, stateWithSchema(t, 3), e)
	again, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
	if err != nil || !reflect.DeepEqual(again.Settings(), s.Settings()) || again.Hash() != s.Hash() {
		t.Errorf("%+v came back as %+v, %v", s.Settings(), again.Settings(), err)
	}
}

// If a faulty replica proposes an invalid rule, all replicas reject it.
func TestInvalidRulesAreRejected(t *testing.T) {
	s := stateWithSchema(t, 3)
	bad := int64(-1)
	with := func(change func(*Rule)) []Rule {
		r := fullRule()
		change(&r)
		return []Rule{r}
	}
	for _, x := range []struct {
		want  string
		rules []Rule
	}{
		{"", []Rule{fullRule()}},
		{"", manyRules(10_000)},
		{"too many rules: there may be 10000", manyRules(10_001)},
		{badAction, []Rule{{PathPrefix: "/x"}}},
		{badAction, []Rule{{PathPrefix: "/x", Scheme: "https", Methods: []string{"GET"}}}}, // has matchers but sets no key
		{badAction, with(func(r *Rule) { r.Action = "block" })},
		{"a rule's ports must be 1 to 65535", with(func(r *Rule) { r.Ports = []int{80, 0} })},
		{"a rule's scheme must be http or https", with(func(r *Rule) { r.Scheme = "ftp" })},
		{"a rule's client_certificate must be required or none", with(func(r *Rule) { r.ClientCertificate = "x" })},
		{"a rule's body_bytes has bad value", with(func(r *Rule) { r.BodyBytes = &bad })},
		{"a duration has bad value", with(func(r *Rule) { r.ResponseTimeout = -1 })},
		{"a header has bad value", with(func(r *Rule) { r.RequestHeaders.Set = []Header{{"A", "b\r\nC: d"}} })},
		{"a header has bad value", with(func(r *Rule) { r.ResponseHeaders.Add = []Header{{"A:", "b"}} })},
		{"a header has bad value", with(func(r *Rule) { r.ResponseHeaders.Remove = []string{"A\n"} })},
		{"the status of an error page must be 400 to 599", with(func(r *Rule) { r.ErrorPages = []ErrorPage{{200, "x"}} })},
	} {
		_, res := mustApply(t, s, Entry{Schema: 3, Commands: []Command{setRulesCommand(x.rules...)}})
		if res[0].Mess != x.want {
			t.Errorf("%q, want %q", res[0].Mess, x.want)
		}
	}
}

// The maximum number of typical redirect rules fits into one command.
func TestManyRulesFit(t *testing.T) {
	rules := manyRules(MaxRules)
	for i := range rules {
		page := strconv.Itoa(100_000 + i)
		rules[i] = Rule{Hosts: []string{"www.shop.example"}, PathPrefix: "/", Path: "/products/old/" + page + ".html", Action: "redirect", Status: 301, To: "https://www.shop.example/products/" + page}
	}
	e := Entry{Schema: 3, Commands: []Command{setRulesCommand(rules...)}}
	raw, err := EncodeEntry(e)
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	s, res := mustApply(t, stateWithSchema(t, 3), e)
	t.Logf("figure: %d rules: %d bytes in an entry, counted as %d; applied in %s", MaxRules, len(raw), e.Commands[0].Settings.Size(), time.Since(start))
	if res[0].Code != OK || len(s.Settings().Rules) != MaxRules {
		t.Errorf("%+v", res[0])
	}
}

func manyRules(n int) []Rule {
	rules := make([]Rule, n)
	for i := range rules {
		rules[i] = Rule{PathPrefix: "/", Action: "reject"}
	}
	return rules
}

// Pseudonymisation replaces the names in rules, and the resulting entry can still be applied.
func TestRulesArePseudonymised(t *testing.T) {
	names := func(kind, old string) string {
		if old == "" {
			return ""
		}
		return kind + "1"
	}
	e := Entry{Schema: 3, Commands: []Command{setRulesCommand(fullRule())}}.Renamed(names)
	s, res := mustApply(t, stateWithSchema(t, 3), e)
	if res[0].Code != OK {
		t.Fatal(res[0].Mess)
	}
	if all := fmt.Sprintf("%+v", s.Settings().Rules); strings.Contains(all, "shop") || strings.Contains(all, "10.0.0") || strings.Contains(all, "X-") || strings.Contains(all, "soon") {
		t.Errorf("it tells names: %s", all)
	}
}

// Passwords in a rule's request headers are masked before they reach the archive.
func TestRuleSecretsAreRedacted(t *testing.T) {
	r := fullRule()
	r.RequestHeaders.Set = append(r.RequestHeaders.Set, Header{"Authorization", "Basic geheim"})
	r.RequestHeaders.Add = append(r.RequestHeaders.Add, Header{"X-Api-Key", "geheim"})
	e := Entry{Schema: 3, Commands: []Command{setRulesCommand(r)}}
	s, _ := mustApply(t, stateWithSchema(t, 3), e)
	clean, _ := mustApply(t, stateWithSchema(t, 3), OrdinaryValues.Entry(e))
	if s.Redacted().Hash() != clean.Hash() || clean.Hash() == s.Hash() || s.Redacted().HashFromNothing() != clean.Hash() {
		t.Error("a redacted entry makes another state than the redacted one")
	}
	got := clean.Settings().Rules[0].RequestHeaders
	if want := (HeaderChanges{
		Set:    []Header{{"X-Real-IP", "$client_ip"}, {"Authorization", "*"}},
		Add:    []Header{{"X-Via", "a"}, {"X-Api-Key", "*"}},
		Remove: []string{"Proxy-User"},
	}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	if s.Settings().Rules[0].RequestHeaders.Set[1].Value != "Basic geheim" {
		t.Error("the state itself was changed")
	}
}

func TestAttributeAndEditSecretsAreRedacted(t *testing.T) {
	for _, r := range []Rule{
		{AJPAttributes: []Header{{"app.token", "geheim"}}},
		{RequestHeaders: HeaderChanges{Edit: []HeaderEdit{{Name: "Authorization", Regex: ".*", Replacement: "geheim"}}}},
	} {
		s := &Settings{Rules: []Rule{r}}
		if got := fmt.Sprint(s.Redacted().Rules); strings.Contains(got, "geheim") || !strings.Contains(fmt.Sprint(s.Rules), "geheim") {
			t.Errorf("%v is redacted as %s", s.Rules, got)
		}
	}
}

func TestQuerySecretsAreRedacted(t *testing.T) {
	for query, want := range map[string]string{
		"id=$1&API_KEY=hunter2&$query": "id=$1&API_KEY=*&$query",
		"token=$$1&password=a=b":       "token=*&password=*",
		"key=$1&token=&secret&id=7":    "key=$1&token=&secret&id=7",
	} {
		s := &Settings{Rules: []Rule{{RewriteQuery: new(query)}}}
		if got := *s.Redacted().Rules[0].RewriteQuery; got != want || *s.Rules[0].RewriteQuery != query {
			t.Errorf("%s is redacted as %s, want %s", query, got, want)
		}
	}
}

func TestAuthURLSecretsAreRedacted(t *testing.T) {
	const url, want = "http://auth/key=a?app=1&api_key=$x", "http://auth/key=a?app=1&api_key=*"
	s := &Settings{Rules: []Rule{{Auth: Auth{Type: "forward", URL: url}}}}
	if got := s.Redacted().Rules[0].Auth.URL; got != want || s.Rules[0].Auth.URL != url {
		t.Errorf("got %s, want %s and an unchanged original", got, want)
	}
}

// The history event identifies the rules that changed.
func TestRuleChangesAreDescribed(t *testing.T) {
	rules := func(paths ...Path) (list []Rule) {
		for _, p := range paths {
			list = append(list, Rule{PathPrefix: string(p), Action: "reject", Status: 403})
		}
		return list
	}
	other := rules("/a", "/b")
	other[1].Status, other[1].Methods = 410, []string{"POST"}
	for _, c := range []struct {
		a, b []Rule
		want string
	}{
		{rules("/a", "/b"), rules("/a", "/b"), ""},
		{rules("/a", "/b"), other, " (rules[1]: status, methods)"},
		{nil, rules("/a"), " (rules[0] added)"},
		{rules("/a", "/c"), rules("/a", "/x", "/b", "/c"), " (rules[1] to [2] added)"},
		{rules("/a", "/x", "/b", "/c"), rules("/a", "/c"), " (rules[1] to [2] removed)"},
		{rules("/a", "/a"), rules("/a"), " (rules[1] removed)"},
		{rules("/a", "/b", "/c"), rules("/b", "/a", "/c"), " (rules[0] to [1] changed)"},
	} {
		if got := describeListChanges("rules", ruleFields, c.a, c.b); got != c.want {
			t.Errorf("%+v, then %+v: %q, want %q", c.a, c.b, got, c.want)
		}
	}
}
