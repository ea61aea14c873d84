package control_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/apitest"
)

const purgeRequest = "POST /api/v1/cache/purge"

func purgeBody(urlPrefix string) string { return fmt.Sprintf(`{"url_prefix": %q}`, urlPrefix) }

func TestPurgeDecodesItsURLPrefix(t *testing.T) {
	a := newTestAPI(t, nil)
	for urlPrefix, want := range map[string]fsm.Purge{
		"https://Shop.Example.:8443/Sale/": {Host: "shop.example", Prefix: "/Sale/"},
		"shop.example":                     {Host: "shop.example", Prefix: "/"},
		"shop.example:80?a=/b":             {Host: "shop.example", Prefix: "/"},
		"http://[::1]:80/a#b":              {Host: "[::1]", Prefix: "/a"},
		"my_shop/a?next=http://b/c":        {Host: "my_shop", Prefix: "/a"},
		"bücher.example/café":              {Host: "xn--bcher-kva.example", Prefix: "/café"},
		"/a%20b/c d+%25%E9":                {Prefix: "/a b/c d+%\xe9"},
		"/a;jsessionid=1/b%5C":             {Prefix: `/a/b\`},
		"/static/*":                        {Prefix: "/static/"},
	} {
		command := a.Call(purgeRequest, purgeBody(urlPrefix)).WantStatus(200).Commands[0]
		apitest.WantEqual(t, urlPrefix, *command.Purge(), want)
	}
}

func TestPurgeRefusesAnUnclearURLPrefix(t *testing.T) {
	a := newTestAPI(t, nil)
	for _, urlPrefix := range []string{
		"", " ", "?a", "*", "*.example/", "http:///a", "ann@shop.example/", "shop.example:http/", "a b/", "//shop.example/a",
		"/a//b", "/a%2Fb", "/a/../b", "/a%2", "/a\nb",
		strings.Repeat("a", fsm.MaxPurgeHost+1), "/" + strings.Repeat("a", fsm.MaxPurgePrefix),
	} {
		a.Call(purgeRequest, purgeBody(urlPrefix)).WantRejected(400, "url_prefix")
	}
}

func TestPurgeWarnsOfAQueryAndOfAnUnusedCache(t *testing.T) {
	a := newTestAPI(t, nil)
	setCache := func(isEnabled bool) {
		a.Cluster.EditSettings(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{{Cache: fsm.Cache{Enabled: &isEnabled}}} })
	}
	setCache(false)
	warnings := apitest.Decode[api.PurgeResult](a.Call(purgeRequest, purgeBody("/a?b")), 200).Warnings
	apitest.WantContains(t, fmt.Sprint(warnings), "all queries")
	apitest.WantContains(t, fmt.Sprint(warnings), "no rule")
	setCache(true)
	want := api.PurgeResult{Index: apitest.Index, Host: "a.example", Prefix: "/a%20b", Warnings: []string{}}
	apitest.WantBody(a.Call(purgeRequest, purgeBody("a.example/a b")), want)
}

func TestPurgeFailsUnlessEveryReplicaConfirmsIt(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.PurgesOf = map[string]uint64{"lb1": 2, "lb2": 1, "lb3": 1}
	a.Call(purgeRequest, purgeBody("/a")).WantStatus(200)
	got := apitest.Decode[endpoint.Error](a.Call(purgeRequest, purgeBody("/a")), 503)
	apitest.WantEqual(t, "code", got.Code, endpoint.PurgeUnconfirmed)
	apitest.WantEqual(t, "replicas", got.Unconfirmed, []string{"lb2", "lb3"})
	apitest.WantContains(t, got.Detail, "not confirmed by lb2, lb3")
	apitest.WantEqual(t, "purges", a.Cluster.Current().Purges().Count, 2)
}

func TestPurgeWaitsForTheUpgrade(t *testing.T) {
	a := newStagedAPI(t, fsm.MinSchema)
	apitest.WantContains(t, a.Call(purgeRequest, purgeBody("/")).WantRejected(409, "").Detail, "quorate upgrade finalize")
}

func TestDeployTokenPurgesOnlyItsOwnSites(t *testing.T) {
	a := newDeployAPI(t)
	a.Cluster.EditSettings(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{
			{Hosts: []string{"prod.example", "*.prod.example"}, Path: "/", Balancer: "prod"},
			{Hosts: []string{"prod.example"}, Path: "/beta", Balancer: "stage"},
		}
	})
	for _, c := range []struct{ token, urlPrefix, refusal string }{
		{"prod-ci", "prod.example/cart", ""},
		{"prod-ci", "prod.example/betas", ""},
		{"prod-ci", "www.prod.example", ""},
		{"stage-ci", "prod.example/beta/", ""},
		{"admin", "/", ""},
		{"prod-ci", "/cart", "without a host name covers all balancers"},
		{"prod-ci", "other.example/", "belongs to no declared site"},
		{"prod-ci", "prod.example/%62eta/", "belongs to the balancer stage"},
		{"prod-ci", "prod.example", "includes prod.example/beta of the balancer stage"},
		{"prod-ci", "prod.example/be", "includes prod.example/beta of the balancer stage"},
		{"stage-ci", "prod.example/beta", "add a final slash"},
		{"idle-ci", "prod.example/cart", "belongs to the balancer prod"},
	} {
		reply := a.CallAs(c.token, purgeRequest, purgeBody(c.urlPrefix))
		if c.refusal == "" {
			reply.WantStatus(200)
		} else {
			wantBeyondScope(reply, c.refusal)
		}
	}
}
