package company

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/quorate/quorate/proxy/route"
)

// A visit is a request in one of its many spellings.
type visit struct {
	host, path         string // as an application server interprets them
	hostHeader, target string // as the visitor sends them
	cookies            []string
	options            route.PathOptions
}

var visitedHosts = []string{"shop.example", "www.shop.example", "vip.shop.example", "a.b.shop.example", "myshop.example",
	"portal.example", "shop2", "shop.example.test", "localhost", "default-host", "127.0.0.1", ""}

func randomVisit(r *rand.Rand) visit {
	v := visit{host: pick(r, visitedHosts), path: pick(r, anyContext)}
	if v.path == "/" || oneIn(r, 2) {
		v.path = strings.TrimSuffix(v.path, "/") + "/page"
	}
	v.options = route.PathOptions{ResolveDots: oneIn(r, 2), MergeSlashes: oneIn(r, 2)}
	if v.host != "" {
		v.hostHeader = pick(r, []string{v.host, strings.ToUpper(v.host)}) + pick(r, []string{"", "", ".", ":8080", ".:80", ":"})
	}
	for segment := range strings.SplitSeq(v.path[1:], "/") {
		v.target += "/" + spellSegment(r, segment)
	}
	v.target += pick(r, []string{"", "", "/", "?next=/billing", ";jsessionid=S." + pick(r, anyWorker)})
	for range r.IntN(3) {
		v.cookies = append(v.cookies, pick(r, anyCookie)+"=S."+pick(r, anyWorker))
	}
	return v
}

func spellSegment(r *rand.Rand, s string) string {
	if !oneIn(r, 3) {
		return s
	}
	encoded := fmt.Sprintf("%%%02x%s", s[0], s[1:])
	return pick(r, []string{encoded, s + ";a=b", "/" + s, ";a/" + s, "./" + s, "billing/../" + s, "login/%2e%2e/" + s, "api/..;/" + s})
}
