package fsm

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var fixtures = flag.Bool("fixtures", false, "record the log of the present schema version anew")

// A recorded log stores, for each entry, its length (uvarint), its encoding and the resulting state
// hash.

// logToRecord returns entries with every kind of command, and with values both at and above the
// length limits of schema version 1.
func logToRecord() []Entry {
	config := func() *NodeConfig { return &NodeConfig{Type: "http", Host: "h9", Port: 9} }
	log := []Entry{{Schema: 1, Commands: []Command{{Op: OpSchema, Version: SchemaVersion}}}}
	var now int64
	add := func(e Entry) {
		now = max(now, e.Time)
		log = append(log, e)
	}
	for seed := range 60 {
		start := now
		for _, e := range rapid.Custom(someEntries).Example(seed) {
			e.Time += start
			add(e)
		}
	}
	add(Entry{Schema: 1, Time: now + 1, Commands: []Command{{Op: OpSettings, Settings: &Settings{
		Voters: 3, DefaultBalancer: "b", MaxWorkers: 50, MaxAliases: 3, MaxContexts: 3, UseAlias: "auto",
		NoContextStatus: 404, UnavailableStatus: 503, RemoveDelay: 1000, Affinity: Affinity{Mode: "single"},
	}}}})
	for _, n := range []int{19, 20, 29, 30, 39, 40, 63, 64, 79, 80, 254, 255, 256, 2000} {
		long := strings.Repeat("x", n)
		e := Entry{Schema: 1, Time: now + 1, Commands: []Command{
			{Op: OpConfig, Route: JVMRoute(long), Config: config()},
			{Op: OpEnable, Route: "w9", Aliases: []string{"a", long}, Contexts: []Path{"/x"}},
			{Op: OpEnable, Route: "w9", Aliases: []string{"a"}, Contexts: []Path{"/x", Path(long)}},
			{Op: OpConfig, Route: "w9", Config: config(), Aliases: []string{long}, Contexts: []Path{"/x"}},
			{Op: OpRemove, Route: "w9", Aliases: []string{"a"}, Contexts: []Path{Path(long)}},
			{Op: OpHold, Route: "w9", Alias: long, Context: "/x"},
			{Op: OpHold, Route: "w9", Context: Path(long)},
			{Op: OpConfig, Route: "w9", Config: &NodeConfig{Type: "http", Host: "h9", Port: 9, Ping: -1}},
			{Op: OpEnable, Route: "w9", Aliases: []string{"a"}, Contexts: []Path{"/caf\xe9", "/caf\u00e9", "/a\x00"}},
		}}
		for _, field := range []func(*NodeConfig) *string{
			func(c *NodeConfig) *string { return &c.Balancer },
			func(c *NodeConfig) *string { return &c.Domain },
			func(c *NodeConfig) *string { return &c.Host },
			func(c *NodeConfig) *string { return &c.Cookie },
			func(c *NodeConfig) *string { return &c.PathParam },
		} {
			c := config()
			*field(c) = long
			e.Commands = append(e.Commands, Command{Op: OpConfig, Route: "w9", Config: c, Gone: []JVMRoute{"w9"}})
		}
		for i := range e.Commands {
			e.Commands[i].ID = CommandID{9, byte(n), byte(n >> 8), byte(i)} // give the command an ID, so that its outcome enters the dedupe window and the hash
		}
		add(e)
	}
	add(Entry{Schema: 1, Time: now - 10_000, Commands: []Command{{Op: OpHold, Route: "w9", By: "ops"}}}) // an entry with an earlier time, to cover rewinding the clock
	for _, commands := range slices.Concat(featureCommands(), schema4Commands()) {
		add(Entry{Schema: SchemaVersion, Time: now + 1, Commands: commands})
	}
	for _, features := range []func(start int64) [][]Command{schema5Commands, schema6Commands, schema7Commands, schema8Commands, schema9Commands, schema10Commands} {
		for _, commands := range features(now + 1) {
			add(Entry{Schema: SchemaVersion, Time: now + 1, Commands: commands})
		}
	}
	add(Entry{Schema: SchemaVersion, Time: now - 10_000}) // rewinds the times of the newer records
	return log
}

// featureCommands returns commands that use the features added after schema version 2. Their
// effects remain in the final state, so that the recorded snapshot also covers these features.
func featureCommands() [][]Command {
	static := func(route JVMRoute, port int, cookie string) Command {
		return Command{Op: OpConfig, Origin: FromOperator, Route: route, Aliases: []string{"*.shop.example"}, Contexts: []Path{"/ui", "/api"},
			Config: &NodeConfig{Balancer: "static", Type: "https", Host: "10.1.0.1", Port: port, Cookie: cookie, Fixed: true}}
	}
	changed := fullRule()
	changed.Status = 308
	wildcard := Rule{Hosts: []string{"*"}, PathPrefix: "/adm*", Action: "reject"}
	return [][]Command{
		{setRulesCommand(manyRules(schema1MaxRules + 1)...)},
		{setRulesCommand(Rule{PathPrefix: "/says-nothing"})},
		{setRulesCommand(fullRule())},
		{setRulesCommand(changed, wildcard)},
		{static("s1", 8443, "ROUTEID"), static("s2", 8444, ""), static("s3", 8445, "")},
		{{Op: OpEnable, Origin: FromOperator, Route: "s1", Whole: true}, {Op: OpStatus, Origin: FromOperator, Route: "s1", Load: 40}},
		{{Op: OpStop, Origin: FromWorker, Route: "s1", Whole: true}},
		{{Op: OpHold, Origin: FromOperator, By: "ops", Context: "/ui", Page: "Back soon."}},
		{{Op: OpDrain, Origin: FromOperator, By: "ops", Alias: "*.shop.example", Context: "/api"}},
		{{Op: OpHold, Origin: FromOperator, By: "ops", Context: "/old"}, {Op: OpRelease, Origin: FromOperator, By: "ops", Context: "/old"}},
		{{Op: OpDrop, Origin: FromOperator, By: "ops", Route: "s3"}},
	}
}

// schema4Commands is like featureCommands, for the features of schema version 4.
func schema4Commands() [][]Command {
	pattern := patternRule()
	pattern.Action = "route"
	settings := setRulesCommand(fullRule(), Rule{PathPrefix: "/assets", Action: "files", Root: "/srv", Compress: new(true)}, pattern)
	s := settings.Settings
	s.Affinity.SameSite, s.Affinity.Secure = "lax", new(true)
	s.FloatingIPs = []string{"192.0.2.10"}
	s.ACME = ACMESettings{Hosts: []string{"a.example"}, Email: "ops@example.org", AcceptTerms: true}
	s.Applications = []Application{{Context: "/shop", MinWorkers: 1, OutlierDetection: true, SlowStart: 30_000, LeastRequests: true, SessionTimeout: 60_000,
		HealthCheck: HealthCheck{Path: "/shop/ready", Interval: 1000, Timeout: 500, Rise: 2, Fall: 3, Expect: []int{204}}}}
	up := func(route JVMRoute, balancer string, contexts ...Path) []Command {
		return []Command{
			{Op: OpConfig, Origin: FromWorker, Route: route, Config: &NodeConfig{Balancer: balancer, Domain: "east", Type: "ajp", Host: string(route), Port: 8009, Cookie: "JSESSIONID"}},
			{Op: OpEnable, Origin: FromWorker, Route: route, Aliases: []string{"a.example"}, Contexts: contexts},
			{Op: OpStatus, Origin: FromWorker, Route: route, Load: 80},
		}
	}
	return [][]Command{
		{settings},
		up("v1", "blue", "/shop"), up("v2", "green", "/shop", "/wiki", "/blog"), up("v3", "red", "/news"),
		{{Op: OpWeight, Origin: FromOperator, By: "ops", Route: "v1", Load: 10}},
		{{Op: OpRemove, Origin: FromWorker, Route: "v3", Whole: true}},
		up("v3", "red", "/news"),
		{{Op: OpExpire, Origin: FromSystem, Route: "v2", Reason: "unreachable"}},
		{{Op: OpForget, Origin: FromOperator, By: "ops", Context: "/blog"}},
		{{Op: OpOutage, Origin: FromOperator, Route: "v4", Context: "/mail", Aliases: []string{"a.example"}, Config: &NodeConfig{Balancer: "blue"}, Load: int(Enabled), Reason: "expired"}},
		{FloatingIP{Address: "192.0.2.10"}.AssignCommand("r1")},
		{fullACMERecord("").WriteCommand(""), fullACMERecord("a.example").WriteCommand("certificate issued")},
	}
}

// schema5Commands is like featureCommands, for the features of schema version 5. The time of the
// first entry, start, becomes the ID of the rollouts that it starts.
func schema5Commands(start int64) [][]Command {
	plan := RolloutPlan{Steps: []int{5, 100}, Interval: 1000, MinRequests: 10, MaxErrorIncrease: 500, HoldOnFailure: true,
		PreviewClients: []string{"10.0.0.0/8"}, PreviewCookie: "preview=1"}
	settings := schema4Commands()[0][0]
	s := settings.Settings
	s.RemoveDelay = 1
	s.Rules = append(s.Rules, Rule{PathPrefix: "/pay", RequestHeaderFiles: []Header{{"X-Key", "/etc/key"}}, Trace: new(false)})
	s.Applications = append(s.Applications, Application{Context: "/pay", Rollout: plan, SessionCookie: "ROUTEID", Protocol: ProtocolHTTP2,
		Concurrency: Concurrency{PerWorker: 2, Total: 3, Queue: 4, QueueTimeout: 500, NewSessionTimeout: 100},
		HealthCheck: HealthCheck{GRPC: "pay.Pay", Headers: []Header{{"X-Probe", "1"}}, Interval: 1000, Timeout: 500, Rise: 1, Fall: 2}})
	up := func(route JVMRoute, balancer, domain string) []Command {
		return []Command{
			{Op: OpConfig, Origin: FromWorker, Route: route, Config: &NodeConfig{Balancer: balancer, Domain: domain, Type: "http", Host: string(route), Port: 8080, Cookie: domain, KeepsBalancer: true}},
			{Op: OpEnable, Origin: FromWorker, Route: route, Aliases: []string{balancer + ".example"}, Contexts: []Path{"/pay", "/cart", "/search"}},
			{Op: OpStatus, Origin: FromWorker, Route: route, Load: 80},
		}
	}
	rollout := func(p Path, step int, action RolloutAction) []Command {
		r := Rollout{Path: p, Alias: "pay.example", Balancer: "pay", Domain: "new", Plan: plan, Manual: true, ID: start, Step: step}
		c := r.Command(action, Figures{New: Outcomes{20, 1}, Old: Outcomes{400, 2}})
		c.Origin, c.By = FromOperator, "ops"
		return []Command{c}
	}
	token := func(name, role string) Command {
		return Command{Op: OpToken, Origin: FromOperator, By: "ops", Token: &Token{Name: name, Role: role, Hash: "ab12", Expires: 1 << 41}}
	}
	drainKeepingOne := func(route JVMRoute) Command {
		return Command{Op: OpDrain, Origin: FromOperator, By: "ops", Route: route, Context: "/search", Load: 1}
	}
	return [][]Command{
		slices.Concat([]Command{settings}, up("old1", "pay", "old"), up("old2", "pay", "old"), up("new1", "pay", "new"),
			rollout("/pay", 0, RolloutStart), rollout("/cart", 0, RolloutStart), rollout("/search", 0, RolloutStart)),
		rollout("/pay", 0, RolloutPromote), rollout("/pay", 1, RolloutPause), rollout("/pay", 1, RolloutResume),
		rollout("/pay", 1, RolloutPromote), rollout("/pay", 2, RolloutPromote), rollout("/pay", 2, RolloutFinish),
		{{Op: OpDrain, Origin: FromOperator, By: "ops", Route: "old1", Alias: "pay.example", Context: "/pay"}}, // does not take over the rollout's drain
		rollout("/cart", 0, RolloutPromote), rollout("/cart", 1, RolloutRollBack), rollout("/cart", 0, RolloutStart),
		rollout("/search", 0, RolloutRollBack), rollout("/restored", 1, rolloutRestore),
		{drainKeepingOne("old1"), drainKeepingOne("old2")},
		{token("alice", "admin"), token("bob", "view"), token("bob", "")},

		// A balancer keeps its number while its only worker restarts.
		up("solo", "solo", "old"),
		{{Op: OpRemove, Origin: FromWorker, Route: "solo", Whole: true}},
		{{Op: OpTick}}, {{Op: OpTick}},
		up("solo", "solo", "old"),

		// A restore holds an absent worker, and makes another one register again.
		{{Op: OpHold, Origin: FromOperator, By: "ops", Route: "absent", Context: "/pay", Gone: []JVMRoute{"absent"}}},
		{{Op: OpStatus, Origin: FromOperator, Route: "old2", Load: 50, Gone: []JVMRoute{"old2"}}},
	}
}

// schema6Commands is like schema5Commands, for the features of schema version 6.
func schema6Commands(start int64) [][]Command {
	settings := schema5Commands(start)[0][0]
	settings.Settings.Applications = append(settings.Settings.Applications,
		Application{Context: "/", Hosts: []string{"sso.example"}, RouteCookie: "AUTH_SESSION_ID", Failover: new(false), VerifyWorkers: "ca"})
	up := func(route JVMRoute, domain string) []Command {
		return []Command{
			{Op: OpConfig, Origin: FromWorker, Route: route, Config: &NodeConfig{Balancer: "plain", Domain: domain, Type: "http", Host: string(route), Port: 8080}},
			{Op: OpEnable, Origin: FromWorker, Route: route, Aliases: []string{"localhost"}, Contexts: []Path{"/", "/wiki"}},
			{Op: OpStatus, Origin: FromWorker, Route: route, Load: 80},
		}
	}
	rollout := func(p Path, action RolloutAction) []Command {
		r := Rollout{Path: p, Unnamed: true, Balancer: "plain", Domain: "green", Plan: DefaultRolloutPlan(), Deadline: 1 << 41, ReusesWorkers: true, ID: start}
		c := r.Command(action, Figures{})
		c.Origin, c.By = FromOperator, "ops"
		return []Command{c}
	}
	roll := Roll{Path: "/", Run: 7, Script: "ab12", OnlyContext: true, Domain: "blue", Workers: []RollWorker{{Route: "plain1", Host: "plain1", Port: 8080}}}
	stopped := Roll{Path: "/", Run: 7, Failure: "not ready", Workers: []RollWorker{{Route: "plain1", Host: "plain1", Port: 8080, Stage: RollUpdating}}}
	return [][]Command{
		slices.Concat([]Command{settings}, up("plain1", "blue"), rollout("/", RolloutStart), rollout("/wiki", RolloutStart)),
		rollout("/", RolloutRollBack), rollout("/", RolloutFinish), up("plain2", "green"),
		{roll.StartCommand(0)}, {stopped.UpdateCommand()},
		{RememberHosts("gone.example", "kept.example")}, {ForgetHosts("gone.example")},
	}
}

// schema7Commands is like schema5Commands, for the features of schema version 7.
func schema7Commands(start int64) [][]Command {
	up := func(route JVMRoute, config NodeConfig, p Path, names ...string) []Command {
		config.Balancer, config.Type, config.Host, config.Port = "office", "http", string(route), 8080
		return []Command{
			{Op: OpConfig, Origin: FromWorker, Route: route, Config: &config},
			{Op: OpEnable, Origin: FromWorker, Route: route, Aliases: append(names, "localhost"), Contexts: []Path{p}},
			{Op: OpStatus, Origin: FromWorker, Route: route, Load: 80},
		}
	}
	rollout := Rollout{Path: "/crm", Balancer: "office", Domain: "green", Plan: DefaultRolloutPlan(), SkipsJudgement: true, ID: start}
	startRollout := rollout.Command(RolloutStart, Figures{})
	startRollout.Origin, startRollout.By = FromOperator, "ops"
	roll := Roll{Path: "/hr", Run: 8, SkipsJudgement: true, Workers: []RollWorker{{Route: "hr1", Host: "hr1", Port: 8080}}}
	return [][]Command{
		append(up("crm1", NodeConfig{Domain: "blue"}, "/crm"), startRollout),

		// A worker keeps its sessions under a name that another one has claimed.
		up("hr1", NodeConfig{}, "/hr"), up("hr2", NodeConfig{}, "/hr", "people.example"),
		{roll.StartCommand(0)},

		// A worker keeps a name that it no longer registers, and a minority changes no balancer setting.
		up("erp1", NodeConfig{}, "/erp", "orders.example"),
		{{Op: OpRemove, Origin: FromWorker, Route: "erp1", Whole: true}},
		up("erp1", NodeConfig{StickyForce: true}, "/erp"),
	}
}

// schema8Settings returns a command that sets the settings of schema version 8 and earlier.
func schema8Settings(start int64) Command {
	settings := schema6Commands(start)[0][0]
	s := settings.Settings
	s.Sites = []Site{{Hosts: []string{"docs.example", "*.docs.example"}, Path: "/docs", Balancer: "docs"}}
	s.Rules = append(s.Rules, Rule{PathPrefix: "/poll", Judge: new(false)})
	return settings
}

// schema8Commands is like schema5Commands, for the features of schema version 8.
func schema8Commands(start int64) [][]Command {
	settings := schema8Settings(start)
	up := func(route JVMRoute, balancer, domain string, contexts ...Path) []Command {
		config := NodeConfig{Balancer: balancer, Domain: domain, Type: "http", Host: string(route), Port: 8080, Zone: "east"}
		return []Command{
			{Op: OpConfig, Origin: FromWorker, Route: route, Config: &config},
			{Op: OpEnable, Origin: FromWorker, Route: route, Aliases: []string{"localhost"}, Contexts: contexts},
			{Op: OpStatus, Origin: FromWorker, Route: route, Load: 80},
		}
	}
	rollout := func(balancer string, action RolloutAction) []Command {
		r := Rollout{Path: "/bank", Balancer: balancer, NewWorkers: []JVMRoute{JVMRoute(balancer + "2")}, Plan: DefaultRolloutPlan(), ID: start}
		c := r.Command(action, Figures{})
		c.Origin = FromOperator
		c.By = "ops"
		return []Command{c}
	}
	stop := Command{Op: OpStop, Origin: FromWorker, Route: "docs1", Aliases: []string{"localhost"}, Contexts: []Path{"/docs"}}
	stop.SetForOneVersion()
	zoneDrain := Command{Op: OpDrain, Origin: FromOperator, By: "ops", Route: "stage1"}
	zoneDrain.SetForZone()
	roll := Roll{Path: "/move", Run: 9, ToBalancer: "stage", Workers: []RollWorker{{Route: "prod1", Host: "prod1", Port: 8080}}}
	resumed := roll
	resumed.Run = 10
	return [][]Command{
		// Two balancers roll out the same application, and an operator's hold hides a loss.
		slices.Concat(up("prod1", "prod", "blue", "/bank", "/move", "/left"), up("stage1", "stage", "blue", "/bank"),
			up("prod2", "prod", "green", "/bank"), rollout("prod", RolloutStart), rollout("stage", RolloutStart)),
		{{Op: OpHold, Origin: FromOperator, By: "ops", Route: "prod2", Context: "/bank"}},
		rollout("prod", RolloutRollBack),

		append(up("docs1", "docs", "", "/docs"), settings),
		{stop},
		{zoneDrain},
		{roll.StartCommand(0)},
		{resumed.StartCommand(roll.Run)},
		{{Op: OpRemove, Origin: FromWorker, Route: "prod1", Aliases: []string{"localhost"}, Contexts: []Path{"/left"}}},
	}
}

// schema9Commands is like schema5Commands, for the features of schema version 9.
func schema9Commands(start int64) [][]Command {
	settings := schema8Settings(start)
	s := settings.Settings
	s.Applications[0].CookieDomain = "shop.example"
	s.ACME.Hosts = append(s.ACME.Hosts, "*.docs.example")
	s.ACME.Challenges = []string{"http-01", "tls-alpn-01", "dns-01"}
	challenge := ACMERecord{Host: "*.docs.example", Challenge: "dns-01", TXTName: "_acme-challenge.docs.example", TXTValue: "digest"}
	return [][]Command{
		{settings},
		{challenge.WriteCommand("")},
		{AddToken(Token{Name: "docs-pipeline", Role: "deploy", Balancer: "docs", Hash: "cd34"})},
	}
}

// schema10Commands is like schema5Commands, for the features of schema version 10.
func schema10Commands(start int64) [][]Command {
	settings := schema9Commands(start)[0][0]
	s := settings.Settings
	s.Applications = append(s.Applications, Application{Context: "/plain", IgnoresLag: true, WaitWorker: new(5)})
	s.Rules = append(s.Rules,
		Rule{PathPrefix: "/ping", Action: "respond", Status: 200, Body: "pong", Log: new(false)},
		Rule{PathPrefix: "/static", Action: "files", Root: "/srv", Precompressed: true, ResponseHeaders: HeaderChanges{Remove: []string{"X-B3-*"}}})
	up := func(route JVMRoute, config NodeConfig, p Path, aliases ...string) []Command {
		config.Host, config.Port = string(route), 8080
		return []Command{
			{Op: OpConfig, Origin: FromWorker, Route: route, Config: &config},
			{Op: OpEnable, Origin: FromWorker, Route: route, Aliases: aliases, Contexts: []Path{p}},
			{Op: OpStatus, Origin: FromWorker, Route: route, Load: 80},
		}
	}
	blue, green := NodeConfig{Balancer: "forum", Domain: "blue", Type: "http"}, NodeConfig{Balancer: "forum", Domain: "green", Type: "http"}
	live := SetLiveVersion(&LiveVersion{Path: "/forum", Alias: "forum.example", Balancer: "forum", Target: WorkerSet{Domains: []string{"green"}}})
	rollout := Rollout{Path: "/board", Unnamed: true, ByListedNames: true, Balancer: "forum", Domain: "green", Plan: DefaultRolloutPlan(), ID: start}
	drain := Command{Op: OpDrain, Origin: FromOperator, By: "ops", Route: "forum1"}
	drain.SetIdle(60_000)
	hold := Command{Op: OpHold, Origin: FromOperator, By: "team", Alias: "forum.example", Context: "/forum", Aliases: []string{"www.forum.example"}}
	hold.marks.isByTeam = true
	return [][]Command{
		{settings},
		up("db1", NodeConfig{Balancer: "db", Type: TypeTCP}, TCPPath("db"), TCPAlias),
		up("forum1", blue, "/forum", "forum.example", "www.forum.example"), up("forum2", green, "/forum", "forum.example"),
		{live}, {drain}, {hold},
		append(up("board1", blue, "/board", "localhost"), rollout.Command(RolloutStart, Figures{})),
	}
}

// This binary computes the same states from a log as the binary that recorded it. Replicas
// therefore agree during a rolling upgrade, while the state has the schema version of the oldest
// binary.
//
// Before a release with a new schema version, run the test with -fixtures to record the log of that
// version and a snapshot of its final state. Never rewrite these files afterwards.
func TestRecordedLogs(t *testing.T) {
	if *fixtures {
		final := writeLog(t, fmt.Sprintf("testdata/schema%d.log.gz", SchemaVersion), logToRecord())
		if err := os.WriteFile(fmt.Sprintf("testdata/schema%d.snapshot", SchemaVersion), snapshotBytes(t, final), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	files, err := filepath.Glob("testdata/schema*.log.gz")
	if err != nil || len(files) == 0 {
		t.Fatal("no logs", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) { replayLog(t, file) })
	}
}

// A replica that is upgraded reads the snapshots of the released schema versions and writes the same
// bytes, so it can exchange snapshots with replicas that are not upgraded yet.
func TestRecordedSnapshots(t *testing.T) {
	for version, hasFeatures := range map[uint16]func(*State) bool{
		3: func(s *State) bool { return len(s.Settings().Rules) == 2 },
		4: func(s *State) bool {
			return len(s.Settings().Applications) == 1 && len(s.ACMERecords()) == 2 && s.FloatingIPs()[0].Generation == 1 && len(s.Outages()) >= 3
		},
		5: func(s *State) bool {
			return len(s.Settings().Applications) == 2 && len(s.Tokens()) == 1 && len(s.Rollouts()) == 3 && s.Rollout("/pay") == nil &&
				s.Rollout("/search").State == RolloutRolledBack && s.Intent("absent") != nil && s.Node("old2").Resync
		},
		6: func(s *State) bool {
			wiki := s.Rollout("/wiki")
			return len(s.Settings().Applications) == 3 && len(s.Rolls()) == 1 && s.Intent("plain2") != nil && wiki != nil && wiki.Deadline != 0 &&
				s.HasHost("kept.example")
		},
		7: func(s *State) bool {
			crm := s.Rollout("/crm")
			return crm != nil && crm.SkipsJudgement && len(crm.oldDomains) == 1 && len(s.Rolls()) == 2 && len(s.lostDomains) > 0 &&
				len(s.Node("hr1").sessionHosts) == 1 && s.Node("erp1").KeepsHost("orders.example") && !s.Balancer("office").StickyForce
		},
		8: func(s *State) bool {
			move := s.Roll("/move", "")
			hasDeployments := len(s.RolloutsAt("/bank")) == 2 && move != nil && move.ToBalancer == "stage" && move.replacedRun == 9
			hasHolds := s.Intent("stage1").Hold.owner == ownerZone && s.Intent("prod2").Contexts[0].Hold.hidden != loss{}
			return hasDeployments && hasHolds && len(s.SitesOf("docs")) == 1 && s.Node("docs1").hasUnconfirmedStop() &&
				len(s.DeparturesOf("prod1")) == 1
		},
		9: func(s *State) bool {
			hasDeployToken := slices.ContainsFunc(s.Tokens(), func(token *Token) bool { return token.Balancer == "docs" })
			hasChallenge := s.Settings().ACME.UsesDNS() && s.ACMERecord("*.docs.example").TXTValue == "digest"
			return hasDeployToken && hasChallenge && s.Settings().Applications[0].CookieDomain == "shop.example"
		},
		10: func(s *State) bool {
			hasTeamHold := slices.ContainsFunc(s.AppHolds(), func(h AppHold) bool { return h.Hold.IsByTeam() && len(h.OtherNames()) == 1 })
			hasResponse := slices.ContainsFunc(s.Settings().Rules, func(r Rule) bool { return r.Body == "pong" })
			board := s.Rollout("/board")
			hasDeployments := len(s.LiveVersionsAt("/forum")) == 1 && board != nil && board.ByListedNames
			return hasTeamHold && hasResponse && hasDeployments && s.Node("db1").Config.IsTCP() && s.Intent("forum1").Hold.Idle == 60_000
		},
	} {
		recorded, err := os.ReadFile(fmt.Sprintf("testdata/schema%d.snapshot", version))
		if err != nil {
			t.Fatal(err)
		}
		restored, err := ReadSnapshot(bytes.NewReader(recorded))
		if err != nil {
			t.Fatal(err)
		}
		if n := restored.Node("s1"); restored.Schema() != version || n == nil || !n.Config.Fixed || len(restored.AppHolds()) < 2 || !hasFeatures(restored) {
			t.Fatalf("the snapshot lacks features of schema version %d:\n%s", version, printState(restored))
		}
		for name, s := range map[string]*State{"restored": restored, "replayed": replayLog(t, fmt.Sprintf("testdata/schema%d.log.gz", version))} {
			if !bytes.Equal(snapshotBytes(t, s), recorded) {
				t.Errorf("version %d: the snapshot of the %s state differs from the recorded snapshot", version, name)
			}
		}
	}
}

// replayLog checks the state hash after each entry of a recorded log and returns the final state.
func replayLog(t *testing.T, file string) *State {
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	in, s, entries := bufio.NewReader(z), New(), 0
	for ; ; entries++ {
		n, err := binary.ReadUvarint(in)
		if errors.Is(err, io.EOF) {
			break
		}
		raw := make([]byte, n)
		var want Hash
		if _, short := io.ReadFull(in, raw); err != nil || short != nil {
			t.Fatal(err, short)
		}
		if _, err := io.ReadFull(in, want[:]); err != nil {
			t.Fatal(err)
		}
		e, err := DecodeEntry(raw)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := EncodeEntry(e); err != nil || !bytes.Equal(again, raw) {
			t.Fatalf("entry %d is encoded as %x, but was recorded as %x: %v", entries, again, raw, err)
		}
		var results []Result
		if s, results = mustApply(t, s, e); s.Hash() != want {
			t.Fatalf("entry %d, %+v\ndid %+v\nand made another state than before:\n%s", entries, e, results, printState(s))
		}
	}
	if entries < 300 {
		t.Fatalf("only %d entries", entries)
	}
	return s
}

func writeLog(t *testing.T, file string, log []Entry) *State {
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	z, s := gzip.NewWriter(f), New()
	for _, e := range log {
		raw, err := EncodeEntry(e)
		if err != nil {
			t.Fatal(err)
		}
		s, _ = mustApply(t, s, e)
		h := s.Hash()
		if _, err := z.Write(append(append(binary.AppendUvarint(nil, uint64(len(raw))), raw...), h[:]...)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(z.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
	return s
}
