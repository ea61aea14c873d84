package fsm

import (
	"fmt"
	"strings"
	"testing"
)

func textOfLength(n int) string { return "/" + strings.Repeat("x", n-1) }

func configWith(change func(*NodeConfig)) Command {
	c := NodeConfig{Type: "http", Host: "h", Port: 80}
	change(&c)
	return Command{Op: OpConfig, Route: "w1", Config: &c}
}

func settingsWith(change func(*Settings)) Command {
	s := DefaultSettings()
	change(&s)
	return Command{Op: OpSettings, Settings: &s}
}

// textFields are the limited text fields of commands.
var textFields = []struct {
	name    string
	max     int
	invalid string // a value of a valid length that is rejected, or ""
	command func(text string) Command
}{
	{"replica", maxName, "\x1f", func(v string) Command { return Command{Op: OpTick, Replica: v} }},
	{"source", maxName, "\x7f", func(v string) Command { return Command{Op: OpTick, Source: v} }},
	{"by", maxName, "\n", func(v string) Command { return Command{Op: OpTick, By: v} }},
	{"reason", maxReason, "\n", func(v string) Command { return Command{Op: OpTick, Reason: v} }},
	{"cluster ID", maxName, "\n", func(v string) Command { return Command{Op: OpForm, ClusterID: v} }},
	{"replica ID", maxName, "\n", func(v string) Command { return Command{Op: OpBar, ReplicaID: v} }},
	{"route", MaxRoute, "<", func(v string) Command { return Command{Op: OpStatus, Route: JVMRoute(v)} }},
	{"held alias", MaxAlias, "a,b", func(v string) Command { return Command{Op: OpHold, Route: "w1", Alias: v} }},
	{"held context", MaxContext, "shop", func(v string) Command { return Command{Op: OpHold, Context: Path(v)} }},
	{"page", MaxPage, "", func(v string) Command { return Command{Op: OpHold, Context: "/", Page: v} }},
	{"host name", MaxAlias, "a,b", func(v string) Command { return ForgetHosts(v) }},
	{"first host name", MaxAlias, "\xff", func(v string) Command { return Command{Op: OpSchema, Version: 6, Aliases: []string{v}} }},
	{"token", maxName, "", func(v string) Command { return Command{Op: OpToken, Token: &Token{Name: v}} }},
	{"balancer", MaxBalancer, ">", func(v string) Command { return configWith(func(c *NodeConfig) { c.Balancer = v }) }},
	{"domain", MaxDomain, "'", func(v string) Command { return configWith(func(c *NodeConfig) { c.Domain = v }) }},
	{"host", MaxHost, `\`, func(v string) Command { return configWith(func(c *NodeConfig) { c.Host = v }) }},
	{"cookie", MaxCookie, "\x7f", func(v string) Command { return configWith(func(c *NodeConfig) { c.Cookie = v }) }},
	{"path parameter", MaxCookie, "\x1f", func(v string) Command { return configWith(func(c *NodeConfig) { c.PathParam = v }) }},
	{"default balancer", 39, "a,b", func(v string) Command { return settingsWith(func(s *Settings) { s.DefaultBalancer = v }) }},
	{"floating IP address", maxName, "a,b", func(v string) Command { return settingsWith(func(s *Settings) { s.FloatingIPs = []string{v} }) }},
}

func TestTextFieldsAreValidUpToTheirLimit(t *testing.T) {
	s := raisedState(t, SchemaVersion)
	for _, f := range textFields {
		for text, valid := range map[string]bool{textOfLength(f.max): true, "/ ~": true, textOfLength(f.max + 1): false, f.invalid: false} {
			c := f.command(text)
			if why := s.validateCommand(&c); text != "" && (why == "") != valid {
				t.Errorf("%s %.8q of length %d: got %q", f.name, text, len(text), why)
			}
		}
	}
}

func TestNumbersAreValidWithinTheirRange(t *testing.T) {
	const unbounded = 1 << 30
	application := func(change func(*Application)) Command {
		a := Application{Context: "/shop", HealthCheck: HealthCheck{Path: "/", Interval: 1, Timeout: 1, Rise: 1, Fall: 1}}
		change(&a)
		return settingsWith(func(s *Settings) { s.Applications = []Application{a} })
	}
	s := raisedState(t, SchemaVersion)
	for _, f := range []struct {
		name     string
		min, max int
		command  func(int) Command
	}{
		{"load factor", -1, 100, func(v int) Command { return Command{Op: OpStatus, Route: "w1", Load: v} }},
		{"weight", 0, MaxWeight, func(v int) Command { return Command{Op: OpWeight, Route: "w1", Load: v} }},
		{"port", 1, 65535, func(v int) Command { return configWith(func(c *NodeConfig) { c.Port = v }) }},
		{"ping", 0, unbounded, func(v int) Command { return configWith(func(c *NodeConfig) { c.Ping = int64(v) }) }},
		{"timeout", 0, unbounded, func(v int) Command { return configWith(func(c *NodeConfig) { c.Timeout = int64(v) }) }},
		{"TTL", 0, unbounded, func(v int) Command { return configWith(func(c *NodeConfig) { c.TTL = int64(v) }) }},
		{"flush wait", 0, unbounded, func(v int) Command { return configWith(func(c *NodeConfig) { c.FlushWait = int64(v) }) }},
		{"status", 100, 599, func(v int) Command { return settingsWith(func(s *Settings) { s.NoContextStatus = v }) }},
		{"body_bytes", 0, unbounded, func(v int) Command { return setRulesCommand(Rule{BodyBytes: new(int64(v))}) }},
		{"rule's port", 1, 65535, func(v int) Command { return setRulesCommand(Rule{Action: "reject", Ports: []int{v}}) }},
		{"check's port", 0, 65535, func(v int) Command { return application(func(a *Application) { a.HealthCheck.Port = v }) }},
		{"check's interval", 1, unbounded, func(v int) Command { return application(func(a *Application) { a.HealthCheck.Interval = int64(v) }) }},
		{"check's timeout", 1, unbounded, func(v int) Command { return application(func(a *Application) { a.HealthCheck.Timeout = int64(v) }) }},
		{"rise", 1, unbounded, func(v int) Command { return application(func(a *Application) { a.HealthCheck.Rise = v }) }},
		{"fall", 1, unbounded, func(v int) Command { return application(func(a *Application) { a.HealthCheck.Fall = v }) }},
	} {
		for v, valid := range map[int]bool{f.min - 1: false, f.min: true, f.max: true, f.max + 1: f.max == unbounded} {
			c := f.command(v)
			if why := s.validateCommand(&c); (why == "") != valid {
				t.Errorf("%s %d: got %q", f.name, v, why)
			}
		}
	}
}

func TestEachOperationIsKnownFromItsSchemaVersionOn(t *testing.T) {
	since := map[Op]uint16{OpBar: 1, OpWeight: 1, OpAssign: 4, OpACME: 4, OpRollout: 5, OpToken: 5, OpRememberHosts: 6, OpForgetHosts: 6, OpPurge: 11, Op(len(operations)): 99}
	for version := uint16(1); version <= SchemaVersion; version++ {
		s := raisedState(t, version)
		for op, first := range since {
			if why := s.validateCommand(&Command{Op: op}); (why == "Unknown operation") != (version < first) {
				t.Errorf("%s in schema %d: got %q", op, version, why)
			}
		}
	}
}

func TestCommandSizeCountsEveryName(t *testing.T) {
	c := Command{Op: OpTick, Replica: "a", Source: "bb", Aliases: []string{"a", "bb"}, Contexts: []Path{"/a", "/bb"}, Gone: []JVMRoute{"a", "bb"}}
	if got := commandSize(&c); got != 3+5+7+5 {
		t.Errorf("got %d", got)
	}
	for name, grow := range map[string]func(c *Command, text string){
		"rule":        func(c *Command, v string) { c.Settings.Rules = []Rule{{Hosts: []string{v, "b"}}, {}} },
		"application": func(c *Command, v string) { c.Settings.Applications = []Application{{Context: v}} },
		"ACME hosts":  func(c *Command, v string) { c.Settings.ACME.Hosts = []string{v} },
		"ACME record": func(c *Command, v string) { c.ACME = &ACMERecord{Chain: v} },
		"rollout":     func(c *Command, v string) { c.Rollout = &Rollout{NewWorkers: []JVMRoute{JVMRoute(v), "b"}} },
		"beside them": func(c *Command, v string) { c.Rollout, c.Page = new(Rollout), v },
	} {
		c.Settings, c.ACME, c.Rollout, c.Page = new(Settings), nil, nil, ""
		before := commandSize(&c)
		grow(&c, "")
		empty := commandSize(&c)
		grow(&c, "12345")
		if got := commandSize(&c); got != empty+5 || empty < before {
			t.Errorf("%s: the size grows from %d to %d and %d", name, before, empty, got)
		}
	}
}

func TestCommandIsValidUpToTheSizeLimit(t *testing.T) {
	s := raisedState(t, SchemaVersion)
	for size, want := range map[int]string{MaxCommandBytes: "", MaxCommandBytes + 1: "The command is too large"} {
		if got := s.validateCommand(&Command{Op: OpTick, Page: textOfLength(size)}); got != want {
			t.Errorf("%d bytes: got %q", size, got)
		}
	}
}

func TestNamesWithControlCharactersOrCommasAreNotListable(t *testing.T) {
	s := raisedState(t, 2)
	for name, want := range map[string]bool{"\x1f": false, " ": true, "<~": true, "\x7f": false, "\u009f": false, "\u00a0": true, ",": false, "\xff": false} {
		if s.isListable(name) != want {
			t.Errorf("%q: got %t", name, !want)
		}
	}
}

func TestNameSetHasALimitAndNoEmptyOrRepeatedNames(t *testing.T) {
	for names, want := range map[string]bool{"a|b": true, "a|b|c": false, "a|a": false, "a|": false} {
		if isNameSet(strings.Split(names, "|"), 2) != want {
			t.Errorf("%q: got %t", names, !want)
		}
	}
}

func TestWorkerCapacityIsReservedUpToItsLastByte(t *testing.T) {
	for _, c := range []struct {
		before, after capacity
		reserve       func(*capacity) Limit
		want          Limit
	}{
		{capacity{1, 1, MaxAlias + MaxContext}, capacity{1, 1, MaxAlias + MaxContext}, (*capacity).checkVHost, 0},
		{capacity{1, 1, MaxAlias + MaxContext - 1}, capacity{1, 1, MaxAlias + MaxContext - 1}, (*capacity).checkVHost, OverNames},
		{capacity{1, 1, MaxContext + 3}, capacity{0, 1, MaxContext}, func(r *capacity) Limit { return r.reserveAlias("abc") }, 0},
		{capacity{1, 1, MaxContext + 2}, capacity{1, 1, MaxContext + 2}, func(r *capacity) Limit { return r.reserveAlias("abc") }, OverNames},
		{capacity{1, 1, 3}, capacity{1, 0, 0}, func(r *capacity) Limit { return r.reserveContext("/ab") }, 0},
		{capacity{1, 1, 2}, capacity{1, 1, 2}, func(r *capacity) Limit { return r.reserveContext("/ab") }, OverNames},
	} {
		r := c.before
		if got := c.reserve(&r); got != c.want || r != c.after {
			t.Errorf("%v: got %v and the limit %d, want %v and %d", c.before, r, got, c.after, c.want)
		}
	}
	s := mustAccept(t, deployment(t, 2, "w1"), Command{Op: OpEnable, Route: "w1", Aliases: []string{"a", "bb"}, Contexts: []Path{"/a", "/bb"}})
	used := len("localhost/shop") + len("abb/a/bb")
	if got := (applier{State: s}).remainingCapacity(s.Node("w1")); got.nameBytes != maxNameBytes-used {
		t.Errorf("%d bytes remain, want %d", got.nameBytes, maxNameBytes-used)
	}
}

func TestTokensAreRecordedUpToTheirLimit(t *testing.T) {
	token := func(name, role string) Command {
		return Command{Op: OpToken, By: "ops", Token: &Token{Name: name, Role: role}}
	}
	s := raisedState(t, 5)
	want := func(c Command, want string) {
		t.Helper()
		var r Result
		s, r = Preview(s, c)
		got := r.Mess
		for _, e := range r.Events {
			got += e.Detail
		}
		if got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	want(token("0", ""), "there is no token 0")
	for i := range maxTokens {
		want(token(fmt.Sprint(i), "view"), fmt.Sprint(i, " added with the view role"))
	}
	want(token("0", "admin"), "the token 0 already exists: revoke it, or choose another name")
	want(token("more", "view"), "there are 1000 tokens, which is the limit: revoke one first")
	want(token("0", ""), "0 revoked")
	if got := *s.Tokens()[0]; got != (Token{Name: "1", Role: "view", By: "ops", Since: 1}) {
		t.Errorf("got %+v", got)
	}
}
