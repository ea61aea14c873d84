package managerview_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/servertest"
)

func TestManagerPageUsesTheRegisteredAliasesOfASiteWorker(t *testing.T) {
	type step struct {
		command, alias, context string
		statuses                string // on the page, in INFO and in DUMP
		serving                 string // the sites that accept new sessions
		refusal                 string
	}
	for name, c := range map[string]struct {
		worker servertest.Worker
		steps  []step
	}{
		"one virtual host for both sites": {servertest.Worker{}, []step{
			{"DISABLE", "localhost", "/shop", "DISABLED", "", ""},
			{"STOP", "localhost", "/shop", "STOPPED", "", ""},
			{"ENABLE", "b.example", "/shop", "ENABLED", "b", ""},
			{"ENABLE", "localhost", "/shop", "ENABLED", "ab", ""},
			{"STOP", "localhost", "/unrouted", "ENABLED", "ab", ""},
			{"ENABLE", "localhost", "/unrouted", "ENABLED", "ab", "no site routes to it"},
			{"STOP", "other.example", "/shop", "ENABLED", "ab", "Can't read context"},
			{"REMOVE", "localhost", "/shop", "", "", ""},
		}},
		"a virtual host for each site": {servertest.Worker{Alias: "second,b.example", OtherHosts: []string{"first,a.example"}}, []step{
			{"STOP", "first", "/shop", "ENABLED STOPPED", "b", ""},
			{"DISABLE", "second", "/shop", "DISABLED STOPPED", "", ""},
			{"ENABLE", "a.example", "/shop", "DISABLED ENABLED", "a", ""},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := servertest.Start(t, "admin.manager.check_nonce=false",
				"shared.sites[0].hosts=a.example", "shared.sites[0].path=/shop", "shared.sites[0].balancer=team",
				"shared.sites[1].hosts=b.example", "shared.sites[1].path=/shop", "shared.sites[1].balancer=team")
			c.worker.Name, c.worker.Balancer, c.worker.Contexts = "w1", "team", []string{"/shop", "/unrouted"}
			s.AddWorker(t, c.worker)
			for _, x := range c.steps {
				query := "?Cmd=" + x.command + "-APP&Range=CONTEXT&JVMRoute=w1&Alias=" + x.alias + "&Context=" + x.context
				refusal := s.Call(t, "HEAD /mod_cluster_manager"+query, "").Header.Get("Mess")
				if (refusal == "") != (x.refusal == "") || !strings.Contains(refusal, x.refusal) {
					t.Fatalf("%s: refusal %q, want %q", query, refusal, x.refusal)
				}
				for _, view := range []string{"", "?Cmd=INFO", "?Cmd=DUMP"} {
					if got := statusesIn(s.Call(t, "GET /mod_cluster_manager"+view, "").Body); got != x.statuses {
						t.Errorf("after %s, the page%s has %q, want %q", query, view, got, x.statuses)
					}
				}
				serving := ""
				for _, site := range []string{"a", "b"} {
					if s.Get(t, "/shop/", "Host: "+site+".example").Status == http.StatusOK {
						serving += site
					}
				}
				if serving != x.serving {
					t.Errorf("after %s, the sites %q are served, want %q", query, serving, x.serving)
				}
			}
		})
	}
}

func statusesIn(body string) string {
	body = strings.NewReplacer("status: 1", "ENABLED", "status: 2", "DISABLED", "status: 3", "STOPPED").Replace(body)
	return strings.Join(regexp.MustCompile(`ENABLED|DISABLED|STOPPED`).FindAllString(body, -1), " ")
}
