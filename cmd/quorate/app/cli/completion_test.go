package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

// freePlaceholders stand for values that are not the name of something that quorate knows.
var freePlaceholders = strings.Fields(`FILE DIR TEXT TIME DURATION N NUMBER INDEX FROM TO PORT HOST:PORT ADDR ADDR,...
	ADDRESS URL ID USER COOKIE HEADER CONDITION FRACTION FACTOR PERCENTAGES NETWORKS STRING NAME=VALUE duration int`)

// freeFlags have a placeholder such as NAME or PATH, but take a new name or a file.
var freeFlags = []string{
	"agent --name", "agent --ready", "compare --define", "compare --header", "compare --httpd", "compare --module",
	"demo worker --name", "health --ready-dns", "migrate --define", "migrate --module", "replay --dir",
	"workers add --affinity-cookie",
}

// A new flag or argument fails this test until it has a completion, or is declared to need none.
func TestEveryNameHasACompletion(t *testing.T) {
	takesFilesOrTimes := regexp.MustCompile(`^(\[?(FILE|DIR|FILE\|DIR(\.\.\.)?|FROM|TO)\]? ?)*$`)
	arguments := regexp.MustCompile(`^\S+ ?(.*?) ?(\(?--.*)?$`)
	for _, c := range allCommands(rootCommand(new(cmdutil.Globals))) {
		command := strings.TrimPrefix(c.CommandPath(), "quorate ")
		usage := arguments.FindStringSubmatch(c.Use)[1]
		if c.ValidArgsFunction == nil && !takesFilesOrTimes.MatchString(usage) {
			t.Errorf("%s: no completion for %s", command, usage)
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			placeholder, _ := pflag.UnquoteUsage(f)
			isFree := placeholder == "" || slices.Contains(freePlaceholders, placeholder) || slices.Contains(freeFlags, command+" --"+f.Name)
			if _, completes := c.GetFlagCompletionFunc(f.Name); !completes && !isFree {
				t.Errorf("%s: no completion for --%s %s", command, f.Name, placeholder)
			}
		})
	}
}

// serveNames starts a replica with names of every kind, and makes it the default.
func serveNames(t *testing.T) (sawToken *atomic.Bool) {
	status := sampleStatus()
	status.Replicas[2].Name = "lb2"
	status.FloatingIPs = []api.FloatingIP{{Address: "192.0.2.10"}}
	status.Certificates = []api.Certificate{{Names: []string{"acme.example"}, Source: api.CertificateFromACME}, {Names: []string{"file.example"}}}
	responses := map[string]any{
		api.GetStatus.Path: status,
		api.ListWorkers.Path: api.Workers{
			Workers: []api.Worker{
				{Route: "w10", Balancer: "main", Domain: "green", Contexts: []api.Context{{Path: "/api", Aliases: []string{"*"}}}},
				{Route: "w2", Balancer: "main", Contexts: []api.Context{{Path: "/shop", Aliases: []string{"shop.example"}}}},
			},
			Away:    []api.Away{{Route: "away"}},
			Outages: []api.Outage{{Context: "/old", Aliases: []string{"old.example"}}},
		},
		api.GetSettings.Path:  api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.zones", Value: "- {name: dc2}\n- {name: dc1}\n"}}},
		api.ListHosts.Path:    json.RawMessage(`{"hosts": [{"name": "old.example"}, {"name": "shop.example", "registered": true}]}`),
		api.ListRollouts.Path: api.Rollouts{Rollouts: []api.Rollout{{Context: "/shop"}}},
		api.ListTokens.Path:   api.Tokens{Tokens: []api.TokenInfo{{Name: "alice"}, {Name: "root", File: true}}},
	}
	sawToken = new(atomic.Bool)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sawToken.Store(r.Header.Get("Authorization") != "")
		json.NewEncoder(w).Encode(responses[r.URL.Path])
	}))
	t.Cleanup(s.Close)
	t.Setenv("QUORATE_ADDR", s.URL)
	t.Setenv("QUORATE_TOKEN_FILE", "")
	return sawToken
}

// complete returns the completions of the last word of line, which is empty after a trailing space.
func complete(line string) string {
	var stdout, stderr strings.Builder
	run(append([]string{"__completeNoDesc"}, strings.Split(line, " ")...), nil, &stdout, &stderr)
	names := strings.Fields(stdout.String())
	return strings.Join(names[:max(0, len(names)-1)], " ") // the last line is the directive for the shell
}

func TestCompletionOffersTheRightNames(t *testing.T) {
	serveNames(t)
	for line, want := range map[string]string{
		"drain ":                            "w2 w10",
		"drain w2 ":                         "w10",
		"drain w2 --context ":               "/shop",
		"drain --context ":                  "/api /shop",
		"drain --domain ":                   "green",
		"drain --zone ":                     "dc1 dc2",
		"hold --alias ":                     "old.example shop.example",
		"release ":                          "away w2 w10",
		"workers remove w2 ":                "",
		"workers roll --worker w2,":         "w2,w10",
		"requests --worker ":                "w2 w10",
		"requests list --replica l":         "lb1",
		"replicas remove ":                  "id2 id3 lb1",
		"floating-ips move ":                "192.0.2.10",
		"floating-ips move 192.0.2.10 l":    "lb1",
		"certificates renew ":               "acme.example",
		"contexts forget ":                  "/old",
		"hosts forget ":                     "old.example",
		"tokens revoke ":                    "alice",
		"tokens generate ops --role ":       "admin deploy drain view",
		"rollout pause ":                    "/shop",
		"rollout start /shop --to ":         "green",
		"rollout start /shop --balancer ":   "main",
		"status -o ":                        "json text",
		"events --op HOLD,L":                "HOLD,LEADER HOLD,LIVE-VERSION HOLD,LOST HOLD,LOST-DOMAIN",
		"events list --op L":                "LEADER LIVE-VERSION LOST LOST-DOMAIN",
		"replay log --op L":                 "LEADER LIVE-VERSION LOST LOST-DOMAIN",
		"replay log --op DR":                "DRAIN DROP",
		"serve --log-level d":               "debug",
		"serve --set cluster.jo":            "cluster.join=",
		"serve --set shared.failover=":      "shared.failover=deterministic shared.failover=load_balanced",
		"agent --scheme ":                   "ajp http https tcp",
		"drain --addr not-a-scheme://host ": "",
	} {
		if got := complete(line); got != want {
			t.Errorf("%q completes to %q, want %q", line, got, want)
		}
	}
}

func TestCompletionOffersEverySite(t *testing.T) {
	site := func(host, path string) api.Context {
		return api.Context{Host: host, Path: path, Aliases: []string{host}}
	}
	list := api.Workers{Workers: []api.Worker{
		{Route: "w1", Contexts: []api.Context{site("a.example", "/app"), site("b.example", "/app")}},
		{Route: "w2", Contexts: []api.Context{site("b.example", "/app"), site("c.example", "/wiki")}},
	}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(list) }))
	defer s.Close()
	t.Setenv("QUORATE_ADDR", s.URL)
	t.Setenv("QUORATE_TOKEN_FILE", "")
	for line, want := range map[string]string{
		"hold --alias ":      "a.example b.example c.example",
		"hold w1 --alias ":   "a.example b.example",
		"hold --context ":    "/wiki a.example/app b.example/app",
		"hold w2 --context ": "/app /wiki",
	} {
		if got := complete(line); got != want {
			t.Errorf("%q completes to %q, want %q", line, got, want)
		}
	}
}

func TestCompletionDoesNotSendTheAgentsToken(t *testing.T) {
	sawToken := serveNames(t)
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("a-token\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]bool{"agent": false, "drain": true} {
		got := complete(command + " --token-file " + file + " --domain ")
		if got != "green" || sawToken.Load() != want {
			t.Errorf("%s: completes to %q; token sent: %t", command, got, sawToken.Load())
		}
	}
}

func TestFixedWordsCompleteWithoutAReplica(t *testing.T) {
	runStubbed(t, []stubbedCommand{
		{"__complete profile c", nil, 0, "cpu\nheap\nmutex\ngoroutine\n:4\n...\n"},
		{"__complete tokens add --role x", nil, 0, ":4\n...\n"},
		{"__complete serve --set cluster.jo", nil, 0, "cluster.join=\n:6\n...\n"},
		{"__complete tokens add --role v", nil, 0, "view\n:4\n...\n"},
	})
}
