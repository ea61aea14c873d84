//go:build check

package interop

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// An nginxPair is a section of docs/nginx.md with an example for nginx and one for quorate.
type nginxPair struct {
	heading        string // without backquotes
	text           string // the whole section, on one line
	nginx, quorate string
}

var (
	markdownHeading = regexp.MustCompile(`(?m)^#+ `)
	fencedBlock     = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")
)

// readNginxPairs returns the sections that have examples. It fails the test for an example that is not part of a pair.
func readNginxPairs(t *testing.T) []nginxPair {
	page, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs/nginx.md"))
	if err != nil {
		t.Fatal(err)
	}
	var pairs []nginxPair
	for _, section := range markdownHeading.Split(string(page), -1) {
		if !strings.Contains(section, "```") {
			continue
		}
		heading, _, _ := strings.Cut(section, "\n")
		blocks := fencedBlock.FindAllStringSubmatch(section, -1)
		if len(blocks) != 2 || blocks[0][1] != "nginx" || blocks[1][1] != "yaml" {
			t.Fatalf("%s: want one nginx block, and then one yaml block", heading)
		}
		pairs = append(pairs, nginxPair{
			heading: strings.ReplaceAll(heading, "`", ""),
			text:    strings.Join(strings.Fields(section), " "),
			nginx:   blocks[0][2],
			quorate: blocks[1][2],
		})
	}
	return pairs
}

// proxyFacts are observations of one proxy, by name. Those of a request are:
//
//	status, body, protocol    the response; the status of a failed TLS handshake is "TLS alert"
//	Location                  a response header
//	worker, target, size      the workers that received it, and the last one's method with URL, and body size
//	worker Host               a request header at that worker
//	service URL               the X-Original-URL that the authentication service received
type proxyFacts map[string]string

// alwaysCompared are the facts that must be equal unless a probe expects a difference. So must the
// body of a successful response.
var alwaysCompared = []string{"status", "worker", "target", "size", "Location", "Set-Cookie", "Cache-Control", "Content-Encoding"}

// An nginxProbe is something that clients do with both proxies, and its expected result.
type nginxProbe struct {
	do             proxyAction
	both           proxyFacts
	nginx, quorate proxyFacts // the expected difference
	stated         string     // the words with which the section states that difference
}

// A proxyAction uses a proxy, and returns what it has observed.
type proxyAction func(*comparedProxy) proxyFacts

// Runs each pair of examples in docs/nginx.md in real nginx and in quorate.
func TestCheckNginxPairsBehaveAsDocumented(t *testing.T) {
	unused := maps.Clone(nginxProbes)
	for _, pair := range readNginxPairs(t) {
		probes := unused[pair.heading]
		delete(unused, pair.heading)
		if len(probes) == 0 {
			t.Errorf("the pair %q has no probes: add them to nginxProbes", pair.heading)
			continue
		}
		runWithAndWithoutSite(t, pair.heading, func(t *testing.T, site *nginxSite) {
			nginx := site.startNginx(pair.nginx)
			quorate := site.startQuorate(pair.quorate)
			for i, probe := range probes {
				if !strings.Contains(pair.text, probe.stated) {
					t.Errorf("probe %d: the section no longer states %q", i+1, probe.stated)
				}
				probe.check(t, i+1, probe.do(nginx), probe.do(quorate))
			}
		})
	}
	for heading := range unused {
		t.Errorf("the page has no pair %q: rename or remove its probes", heading)
	}
}

// Without the settings of its pair, only quorate verifies a worker's certificate.
func TestCheckNginxAcceptsUnknownWorkerCertificate(t *testing.T) {
	const workers = "shared: {workers: [{name: app-3, url: 'https://10.0.0.13:8443'}]}\n"
	site := newNginxSite(t)
	nginx := site.startNginx("location / { proxy_pass https://10.0.0.13:8443; }")
	get := requesting("GET /")

	verifying := nginxProbe{nginx: proxyFacts{"status": "200"}, quorate: proxyFacts{"status": "503"}, stated: "accepts any certificate"}
	quorate, _, _ := site.launchQuorate(workers + "upstream: {tls: {server_name: app.internal}}")
	verifying.check(t, 1, get(nginx), get(quorate))

	trusting := nginxProbe{both: proxyFacts{"status": "200"}}
	quorate, cluster, _ := site.launchQuorate(workers + "upstream: {tls: {verify: none}}")
	cluster.AwaitWorkersUp("app-3")
	trusting.check(t, 2, get(nginx), get(quorate))
}

func (p nginxProbe) check(t *testing.T, number int, nginx, quorate proxyFacts) {
	t.Helper()
	expect := func(proxy string, got, want proxyFacts) {
		t.Helper()
		for name, value := range want {
			if got[name] != value {
				t.Errorf("probe %d: %s: %s is %.200q, want %.200q", number, proxy, name, got[name], value)
			}
		}
	}
	expect("nginx", nginx, p.both)
	expect("nginx", nginx, p.nginx)
	expect("quorate", quorate, p.both)
	expect("quorate", quorate, p.quorate)

	differing := slices.Sorted(maps.Keys(p.nginx))
	if !slices.Equal(differing, slices.Sorted(maps.Keys(p.quorate))) || (len(differing) > 0 && p.stated == "") {
		t.Errorf("probe %d: a difference needs a value for each proxy, and the words of the page", number)
	}
	if slices.Contains(differing, "status") {
		return // the other facts follow from the status
	}
	compared := slices.Clone(alwaysCompared)
	if nginx["status"] == "200" {
		compared = append(compared, "body")
	}
	// The section on defaults states this difference for all pairs.
	isOwnResponse := quorate["Server"] != "worker" && quorate["Etag"] == ""
	if isOwnResponse && quorate["Cache-Control"] == "no-store" && nginx["Cache-Control"] == "" {
		differing = append(differing, "Cache-Control")
	}
	for _, name := range compared {
		if !slices.Contains(differing, name) && nginx[name] != quorate[name] {
			t.Errorf("probe %d: %s is %.200q with nginx, but %.200q with quorate", number, name, nginx[name], quorate[name])
		}
	}
}
