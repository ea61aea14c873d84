package fsm

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
)

// describeHostNames lists the remembered names, and then the names that each worker has in a special way.
func describeHostNames(s *State) string {
	words := s.Hosts()
	for _, n := range s.Nodes() {
		for _, v := range n.VHosts {
			for _, name := range s.UnclaimedHosts(n, v.Aliases) {
				words = append(words, string(n.Route)+":unclaimed:"+name)
			}
			for _, alias := range v.Aliases {
				if n.KeepsHost(alias) {
					words = append(words, string(n.Route)+":kept:"+alias)
				}
			}
		}
		for _, name := range n.sessionHosts {
			words = append(words, string(n.Route)+":sessions:"+name)
		}
	}
	for _, o := range s.Outages() {
		words = append(words, "outage:"+string(o.Worker))
	}
	return strings.Join(words, " ")
}

func TestHostNamesAreClaimedKeptAndGivenUp(t *testing.T) {
	const (
		plain   = "UP w2 localhost /; "
		adds    = "UP w1 localhost,a.x /"
		claimed = plain + adds + "; LOAD w1"
		pair    = "UP w1 localhost,a.x /; UP w2 localhost,a.x /; "
		returns = "LEAVE w1; UP w1 localhost /"
	)
	for name, c := range map[string]struct{ script, want string }{
		"no load factor yet":       {plain + adds, "w1:unclaimed:a.x"},
		"drained":                  {plain + adds + "; DRAIN w1; LOAD w1", "w1:unclaimed:a.x"},
		"released":                 {plain + adds + "; DRAIN w1; LOAD w1; RELEASE w1", "a.x w2:sessions:a.x"},
		"fails before its claim":   {plain + adds + "; EXPIRE w1", ""},
		"no alias in common":       {plain + "UP w1 a.x /; LOAD w1", "a.x"},
		"had no default alias":     {plain + "UP w1 a.x /; " + returns, "a.x"},
		"a second name":            {"UP w2 b.x /; UP w1 a.x,b.x /; LOAD w1", "a.x b.x w2:sessions:a.x"},
		"two workers add the name": {plain + "UP w3 localhost,a.x /; " + adds + "; LOAD w1", "a.x w2:sessions:a.x"},
		"the only worker":          {adds, "a.x"},
		"another path":             {"UP w2 localhost /wiki; " + adds, "a.x"},
		"another balancer":         {"UP w2 localhost / green; " + adds, "a.x"},
		"beside another site":      {"UP w3 localhost,b.x /; " + plain + adds, "a.x b.x"},
		"a site at another path":   {"UP w3 b.x /wiki; " + plain + adds, "b.x w1:unclaimed:a.x"},
		"a static worker":          {plain + "STATIC w1 localhost,a.x /", "a.x"},
		"listed":                   {"LIST a.x; " + plain + adds, "a.x"},
		"listed while unclaimed":   {plain + adds + "; LIST a.x", "a.x"},
		"use_alias":                {"USE-ALIAS true; " + plain + adds, "a.x"},
		"a later worker":           {claimed + "; UP w3 localhost /", "a.x w2:sessions:a.x"},
		"the peer restarts":        {claimed + "; LEAVE w2; UP w2 localhost /", "a.x"},
		"the peer gains a site":    {claimed + "; UP w2 b.x /wiki", "a.x b.x"},

		"a listed machine name":     {"UP w1 localhost,shop2 /; LIST shop2", "shop2"},
		"a listed numbered name":    {"LIST b2b.x; " + plain + "UP w1 localhost,b2b.x /; EXPIRE w1", "b2b.x outage:w1"},
		"a listed name, no dot":     {"LIST intranet; " + plain + "UP w1 localhost,intranet /; EXPIRE w1", "intranet outage:w1"},
		"a listed default alias":    {"LIST localhost; " + plain + "LOAD w2", ""},
		"taken back":                {claimed + "; " + returns, ""},
		"taken back after a crash":  {"UP w1 localhost,a.x /,/b; EXPIRE w1; UP w1 localhost /; UP w1 localhost /b", ""},
		"the first of two":          {pair + returns, "a.x w1:kept:a.x"},
		"restarts again":            {pair + returns + "; " + returns, "a.x w1:kept:a.x"},
		"the last of two":           {pair + returns + "; LEAVE w2; UP w2 localhost /", ""},
		"registers the name again":  {pair + returns + "; " + adds, "a.x"},
		"joins another site":        {pair + returns + "; UP w1 localhost,b.x /; LEAVE w2; FORGET-HOST a.x", "b.x"},
		"removed by an operator":    {pair + returns + "; DROP w1; UP w1 localhost /", "a.x"},
		"returns late":              {pair + "LEAVE w1" + strings.Repeat("; LOAD w2", 5) + "; UP w1 localhost /", "a.x"},
		"another worker returns":    {adds + "; LEAVE w1; " + plain + "LOAD w2", "a.x"},
		"returns in a new balancer": {adds + "; " + returns + " green", "a.x"},
		"returns with another name": {adds + "; LEAVE w1; UP w1 localhost,b.x /", "a.x b.x"},
		"lacks an application":      {"UP w1 localhost,a.x /,/b; REMOVE w1 a.x /b; STOP w1 a.x /; REMOVE w1 a.x /; " + returns, "a.x"},
		"undeploys before it stops": {adds + "; REMOVE w1 localhost,a.x /; " + returns, ""},
		"undeployed one long ago":   {"UP w1 localhost,a.x /,/b; REMOVE w1 a.x /b" + strings.Repeat("; LOAD w1", 5) + "; " + returns, ""},
		"the peer deploys more":     {claimed + "; UP w2 localhost /admin", "a.x"},
		"the peer changes balancer": {claimed + "; UP w2 localhost / green", "a.x"},
		"several peers":             {"UP w3 localhost /; UP w4 localhost / green; " + claimed, "a.x w3:sessions:a.x w2:sessions:a.x"},
		"two virtual hosts":         {"UP w1 localhost /; UP w1 a.x /; REMOVE w1 localhost /; " + returns, "a.x"},
		"a listed name stays":       {"LIST a.x; " + adds + "; " + returns, "a.x"},
		"another site exists":       {"UP w3 b.x /wiki; LEAVE w3; " + adds + "; " + returns, "a.x b.x w1:kept:a.x"},
		"another site is listed":    {"LIST b.x; " + adds + "; " + returns, "a.x w1:kept:a.x"},
		"restarts again much later": {pair + returns + "; UP w1 localhost /b" + strings.Repeat("; LOAD w2", 5) + "; " + returns, "a.x w1:kept:a.x"},
		"forgotten while away":      {"LIST b.x; " + adds + "; LEAVE w1; FORGET-HOST a.x; UP w1 localhost /", ""},
		"one of two is forgotten":   {"LIST c.x; UP w1 localhost,a.x,b.x /; " + returns + "; FORGET-HOST a.x", "b.x w1:kept:b.x"},
		"returns with two hosts":    {pair + "LEAVE w1; UP w1 localhost /b; UP w1 default-host /c; UP w1 localhost /", "a.x"},
		"added in another order":    {plain + "UP w3 a.x,localhost /; " + adds + "; LOAD w1", "a.x w2:sessions:a.x"},
		"a twin has another site":   {plain + "UP w3 localhost,a.x /; UP w3 b.x /wiki; " + adds, "a.x b.x"},
		"a kept name is forgotten":  {"UP w3 b.x /wiki; " + adds + "; " + returns + "; FORGET-HOST a.x; " + returns, "b.x"},
	} {
		t.Run(name, func(t *testing.T) {
			s := raisedState(t, claimsSchema)
			for line := range strings.SplitSeq(c.script, "; ") { // each step starts from a snapshot
				var err error
				s, err = ReadSnapshot(bytes.NewReader(snapshotBytes(t, runOutageScript(t, s, line))))
				if err != nil {
					t.Fatal(err)
				}
			}
			if got := describeHostNames(s); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestSchema6ClaimsAtOnceAndGivesNothingUp(t *testing.T) {
	s := runOutageScript(t, raisedState(t, 6), "LIST shop2; UP w2 localhost,shop2 /; UP w1 localhost,a.x /; LEAVE w1; UP w1 localhost /")
	if got := describeHostNames(s); got != "a.x" {
		t.Errorf("got %q", got)
	}
	s, _ = Preview(s, Command{Op: OpSchema, Version: claimsSchema})
	checkHosts(t, s, "a.x shop2")
}

func TestPseudonymsCoverFormerHostNames(t *testing.T) {
	s := runOutageScript(t, raisedState(t, claimsSchema),
		"UP w3 localhost /secret; UP w1 localhost,secret.x /secret; LOAD w1; UP w2 localhost,secret.x /secret; REMOVE w1 secret.x /secret; LEAVE w2")
	renamed := s.Renamed(func(_, name string) string { return strings.ReplaceAll(name, "secret", "x") })
	if bytes.Contains(snapshotBytes(t, renamed), []byte("secret")) {
		t.Error("a name has no pseudonym")
	}
}

func TestKeptHostRespectsTheAliasLimit(t *testing.T) {
	for aliases, want := range map[string]string{"localhost": "a.x w1:kept:a.x", "localhost,w1": "a.x"} {
		s := raisedState(t, claimsSchema)
		settings := *s.Settings()
		settings.MaxAliases = 2
		s, _ = Preview(s, Command{Op: OpSettings, Settings: &settings})
		s = runOutageScript(t, s, "LIST b.x; UP w1 localhost,a.x /; LEAVE w1; UP w1 "+aliases+" /")
		if got := describeHostNames(s); got != want {
			t.Errorf("%s: got %q, want %q", aliases, got, want)
		}
	}
}

func TestNameAmongManySitesIsClaimedAtOnce(t *testing.T) {
	s := runOutageScript(t, raisedState(t, claimsSchema), "UP w2 localhost /")
	var names []string
	for i := range maxHostsForPeers {
		names = append(names, "www.site"+strconv.Itoa(i))
	}
	s, _ = Preview(s, RememberHosts(names...))
	if !runOutageScript(t, s, "UP w1 localhost,a.x /").HasHost("a.x") {
		t.Error("the claim waits")
	}
}

func TestNoNameIsUnclaimedOrRestoredAtTheLimit(t *testing.T) {
	full := *runOutageScript(t, raisedState(t, claimsSchema), "UP w2 localhost /; UP w1 localhost,a.x /")
	full.hostBytes = MaxHostBytes
	if got := describeHostNames(&full); got != "" {
		t.Errorf("got %q", got)
	}
	backup := mustAccept(t, raisedState(t, claimsSchema), RememberHosts("b.x"))
	wantSkipped(t, &full, backup, "host name b.x: the limit of remembered host names is reached")
}
