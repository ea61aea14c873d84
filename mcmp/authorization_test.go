package mcmp

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

var teamTokens = []string{"plain-secret", "shop-secret balancer=Shop", "blog-secret balancer=blog"}

const (
	w1Config = "JVMRoute=w1&Type=http&Host=127.0.0.1&Port=8080"
	w1App    = "JVMRoute=w1&Alias=localhost&Context=/shop"
)

// A tokenClient is a connection of the mod_cluster client from hostA.
type tokenClient struct {
	r     *stubReplica
	conn  *conn
	token string
}

func newTokenReplica(t *testing.T, messages ...string) *stubReplica {
	r := newStubReplica(t, messages...)
	r.useTokens(teamTokens...)
	return r
}

func (r *stubReplica) useTokens(lines ...string) {
	r.t.Helper()
	if err := r.setTokens(lines); err != nil {
		r.t.Fatal(err)
	}
}

func (r *stubReplica) client(team string) tokenClient {
	return tokenClient{r, newSilentConn(r.Server), team + "-secret"}
}

func (r *stubReplica) loseQuorum() { r.commitErr, r.age = ErrNoLeader, time.Minute }

// send delivers a message of the form "METHOD TARGET BODY".
func (c tokenClient) send(message string) *Error {
	parts := strings.SplitN(message, " ", 3)
	_, rep := deliver(c.r.Server, c.conn, hostA, parts[0], "/"+c.token+parts[1], parts[2])
	return rep.err
}

func (c tokenClient) wantAccepted(messages ...string) {
	c.r.t.Helper()
	for _, m := range messages {
		if err := c.send(m); err != nil {
			c.r.t.Fatalf("%s with %s: %v", m, c.token, err)
		}
	}
}

func (c tokenClient) register(balancer string) {
	c.r.t.Helper()
	c.wantAccepted("INFO / ", "CONFIG / "+w1Config+"&Balancer="+balancer, "ENABLE-APP / "+w1App, "STATUS / JVMRoute=w1&Load=100")
}

// wantRefused also checks that the messages are reported, and have no other effect.
func (c tokenClient) wantRefused(messages ...string) {
	t := c.r.t
	t.Helper()
	for _, m := range messages {
		clear(c.r.refusals.last)
		before := c.r.records()
		err := c.send(m)
		if err == nil || !err.exceedsGrant || err.Type != typeMem {
			t.Fatalf("%s with %s: %v, want a refusal of the token", m, c.token, err)
		}
		if after := c.r.records(); after != before {
			t.Errorf("%s changed\n%s\nto\n%s", m, before, after)
		}
		if !strings.HasPrefix(m, methodPing) && len(c.r.Refused()) != 1 {
			t.Errorf("%s is not reported", m)
		}
	}
}

// records describes what the replica has proposed, and what it remembers about workers.
func (r *stubReplica) records() string {
	known := map[fsm.JVMRoute]registration{}
	for route, x := range r.registrations.byRoute {
		known[route] = *x
	}
	return fmt.Sprintf("%p %v", r.local, []any{r.proposed, known, r.lastSeen.routes, r.lastSeen.claims, r.infoFilter.learned})
}

func messagesAboutW1(balancer string) []string {
	messages := []string{
		"CONFIG / " + w1Config + "&Balancer=shop",
		"CONFIG / " + w1Config + "&Balancer=" + balancer,
		"CONFIG / JVMRoute=w1&Port=9090&Balancer=" + balancer,
		"STATUS / JVMRoute=w1", "STATUS / JVMRoute=w1&Load=100", "STATUS / JVMRoute=w1&Load=-1",
		"STOP-APP /* JVMRoute=own&jvmroute=%771",
		"PING / JVMRoute=w1",
	}
	for _, method := range []string{methodEnable, methodDisable, methodStop, methodRemove} {
		messages = append(messages, method+" / "+w1App, method+" /* JVMRoute=w1")
	}
	return messages
}

func TestOtherTokensCannotChangeAWorker(t *testing.T) {
	situations := map[string]func(*stubReplica){
		"registered": func(r *stubReplica) { r.client("shop").register("shop") },
		"gone": func(r *stubReplica) {
			r.client("shop").register("shop")
			r.isGone = true
		},
		"removed": func(r *stubReplica) {
			r.client("shop").register("shop")
			r.client("shop").wantAccepted("REMOVE-APP /* JVMRoute=w1")
		},
		"static": func(r *stubReplica) {
			c := commandOf(r.t, configA+"&Balancer=shop")
			c.Origin, c.Config.Fixed = fsm.FromOperator, true
			r.stored, _ = fsm.Preview(r.stored, c)
		},
		"without a quorum": func(r *stubReplica) {
			r.client("shop").register("shop")
			r.loseQuorum()
		},
		"provisional": func(r *stubReplica) {
			r.loseQuorum()
			r.client("shop").register("shop")
		},
		"provisional with a quorum": func(r *stubReplica) { r.setLocalRecord(configA + "&Balancer=shop") },
		"not yet applied":           func(r *stubReplica) { r.confirmed = stateAfter(r.t, configA+"&Balancer=shop") },
	}
	for name, prepare := range situations {
		for team, balancer := range map[string]string{"plain": "mycluster", "blog": "blog"} {
			t.Run(name+"/"+team, func(t *testing.T) {
				r := newTokenReplica(t)
				prepare(r)
				registering, script := r.client(team), r.client(team)
				registering.wantAccepted("INFO / ")
				script.conn = nil
				for _, c := range []tokenClient{r.client(team), registering, script} {
					c.wantRefused(messagesAboutW1(balancer)...)
					c.wantRefused("CONFIG / JVMRoute=w2&Balancer=SHOP")
					if name != "removed" {
						c.wantRefused("CONFIG / JVMRoute=w2&Host=127.0.0.1&Port=8080&Balancer="+balancer, "PING / Scheme=ajp&Host=127.0.0.1&Port=8080")
					}
				}
			})
		}
	}
}

func TestBoundTokenCannotChangePlainWorkers(t *testing.T) {
	r := newTokenReplica(t)
	r.client("plain").register("mycluster")
	r.client("blog").wantRefused(messagesAboutW1("blog")...)
	r.client("blog").wantRefused("CONFIG / JVMRoute=w2", "CONFIG / JVMRoute=w2&Balancer=unused")
	r.client("plain").wantAccepted("REMOVE-APP /* JVMRoute=w1")
	r.client("blog").wantRefused("CONFIG / JVMRoute=w1&Port=9090&Balancer=blog")
}

func TestDefaultBalancerCanBeBound(t *testing.T) {
	r := newTokenReplica(t)
	r.useTokens("plain-secret", "shop-secret balancer=mycluster")
	r.client("plain").wantRefused("CONFIG / " + w1Config)
	r.client("shop").wantAccepted("CONFIG / " + w1Config)
}

func TestAddressIsProtectedInEachSpelling(t *testing.T) {
	for _, hosts := range [][]string{
		{"127.0.0.1", "0.0.0.0", "[::]", "::ffff:127.0.0.1", "[::FFFF:7f00:1]"},
		{"[::1]", "0:0:0:0:0:0:0:1", "[::0001%25lo]"},
		{"app.example", "APP.example."},
	} {
		for _, held := range hosts {
			r := newTokenReplica(t)
			r.client("shop").wantAccepted("CONFIG / JVMRoute=w1&Balancer=shop&Port=8080&Host=" + held)
			for _, host := range hosts {
				r.client("blog").wantRefused("CONFIG / JVMRoute=w2&Balancer=blog&Port=08080&Host=" + host)
			}
			r.client("blog").wantAccepted("CONFIG / JVMRoute=w2&Balancer=blog&Port=8081&Host=" + held)
		}
	}
}

func TestAddressOfADeadWorkerCanBeReused(t *testing.T) {
	const successor = "CONFIG / Host=127.0.0.1&Port=8080&"
	r := newTokenReplica(t, configA+"&Balancer=shop")
	r.isGone = true
	r.client("shop").wantAccepted(successor + "JVMRoute=w2&Balancer=shop")
	r.client("blog").wantRefused(successor + "JVMRoute=w3&Balancer=blog")
	r.stored, _ = fsm.Preview(r.stored, fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "w2"})
	r.client("blog").wantAccepted(successor + "JVMRoute=w3&Balancer=blog")
}

func TestMessageForAnUnknownRouteIsNotProposed(t *testing.T) {
	r := newTokenReplica(t)
	c := r.client("blog")
	c.wantAccepted("REMOVE-APP /* JVMRoute=w1")
	err := c.send("STATUS / JVMRoute=w1&Load=1")
	if err == nil || err.Mess != unknownNode("w1").Mess || len(r.Refused()) > 0 {
		t.Errorf("got %v and %v, want only the prompt to register", err, r.Refused())
	}
	r.loseQuorum()
	if c.send("REMOVE-APP /* JVMRoute=w1") == nil {
		t.Error("the removal has succeeded without a quorum")
	}
	r.wantProposed()
}

func TestRoutineStatusWithABoundTokenNeedsNoLeader(t *testing.T) {
	r := newTokenReplica(t)
	c := r.client("shop")
	c.register("shop")
	r.cfg.Read = nil // a call would panic
	c.wantAccepted("STATUS / JVMRoute=w1&Load=100", "STATUS / JVMRoute=w1")
}

func TestPostponedRemovalWithBoundTokens(t *testing.T) {
	for name, x := range map[string]struct {
		meanwhile   func(owner tokenClient)
		wantRemoved bool
	}{
		"another token is refused": {func(c tokenClient) { c.r.client("blog").wantRefused("CONFIG / " + w1Config) }, true},
		"its CONFIG is refused":    {func(c tokenClient) { c.wantRefused("CONFIG / " + w1Config) }, false},
		"the route changes hands":  {func(c tokenClient) { c.r.catchUpOnRead(configA + "&Balancer=blog") }, false},
	} {
		r := newTokenReplica(t, configA+"&Balancer=shop", enableShop)
		owner := r.client("shop")
		owner.wantAccepted("INFO / ", "REMOVE-APP /* JVMRoute=w1")
		x.meanwhile(owner)
		r.finishPostponed(t.Context(), owner.conn)
		if isRemoved := localstate.Live(r.stored, "w1") == nil; isRemoved != x.wantRemoved {
			t.Errorf("%s: removed is %t", name, isRemoved)
		}
	}
}

func TestWorkerRestartsIntoABoundBalancer(t *testing.T) {
	r := newTokenReplica(t)
	old := r.client("plain")
	old.register("mycluster")
	old.wantAccepted("STOP-APP /* JVMRoute=w1", "REMOVE-APP /* JVMRoute=w1")
	r.client("shop").register("shop")
	old.wantRefused("REMOVE-APP /* JVMRoute=w1")
}

// The worker does not unregister, so this needs the temporary lines from docs/security.md.
func TestAdoptingABoundToken(t *testing.T) {
	for former, temporary := range map[string]string{"mycluster": "shop-secret", "shop": "plain-secret balancer=shop"} {
		r := newTokenReplica(t)
		r.useTokens("plain-secret")
		old := r.client("plain")
		old.register(former)

		r.useTokens(append([]string{temporary}, teamTokens...)...)
		old.wantAccepted("STATUS / JVMRoute=w1&Load=50", "CONFIG / JVMRoute=bystander")
		restarted := r.client("shop")
		restarted.register("shop")

		r.useTokens(teamTokens...)
		restarted.wantAccepted("STATUS / JVMRoute=w1&Load=60", "PING / JVMRoute=w1", "PING / Scheme=http&Host=127.0.0.1&Port=8080")
		restarted.wantRefused("STOP-APP /* JVMRoute=bystander")
		old.wantRefused("STOP-APP /* JVMRoute=w1")
	}
}

func TestTokenSeesOnlyItsBalancers(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) { c.Tokens = teamTokens })
	teams := []string{"plain", "shop", "blog"}
	for _, team := range teams {
		r.roundTrip(t, "CONFIG", "/"+team+"-secret", fmt.Sprintf("JVMRoute=%s&Balancer=%[1]s&Host=%[1]s&Alias=%[1]s&Context=/%[1]s", team))
	}
	c := r.dial(t)
	defer c.Close()
	for _, viewer := range teams {
		for _, team := range teams {
			target := "/" + viewer + "-secret/"
			replies := []testReply{r.roundTrip(t, "INFO", target, ""), c.roundTrip("INFO", target, "JVMRoute="+team), c.roundTrip("DUMP", target, "")}
			for _, method := range []string{"INFO", "DUMP"} {
				c.writeRaw(method + " " + target + " HTTP/1.1\r\nHost: lb\r\nAccept: text/xml\r\n\r\n")
				replies = append(replies, c.readReply(method))
				if !strings.Contains(string(r.server.Answer(t.Context(), method, false).Body), team) {
					t.Errorf("%s of the manager page omits %s", method, team)
				}
			}
			for _, rep := range replies {
				if strings.Contains(rep.body, team) != (viewer == team) {
					t.Errorf("%s looks for %s, and gets %q", viewer, team, rep.body)
				}
			}
		}
	}
}

func TestTokenMistakesAreLoggedWithoutTheToken(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) { c.Tokens = append([]string{"old-secret shop"}, teamTokens...) })
	if r.server.SetTokens([]string{"blog-secret", "shop-secret balancer="}) == nil {
		t.Error("an invalid binding was accepted")
	}
	if got := r.roundTrip(t, "INFO", "/old-secret/", ""); got.status != 403 {
		t.Errorf("the first of two words: %v", got)
	}
	r.roundTrip(t, "CONFIG", "/shop-secret/", w1Config+"&Balancer=shop")
	if got := r.roundTrip(t, "STOP-APP", "/blog-secret/*", "JVMRoute=w1"); got.kind() != typeMem || strings.Contains(got.body, "shop") {
		t.Errorf("got %v, want a refusal that does not describe the holder", got)
	}
	for text, want := range map[string]int{"-secret": 0, "has no effect": 1, "w1 is at http://127.0.0.1:8080 in balancer shop": 1} {
		if got := r.logs.count(text); got != want {
			t.Errorf("the log has %q %d times, want %d", text, got, want)
		}
	}
}
