//go:build e2e

package e2e

import (
	"strings"
	"testing"
)

// startWorkerScript starts or restarts an example worker. Its arguments are the worker's name and
// further flags. The worker holds a lock until it exits.
const startWorkerScript = `[ ! -f $1.pid ] || kill $(cat $1.pid)
exec 9>$1.lock
flock 9
quorate demo worker --mcmp 127.0.0.1 --period 1s --name "$@" >>workers.log 2>&1 &
echo $! >$1.pid`

func TestGuideSites(t *testing.T) {
	followPages(t, []string{"sites.md", "checking-changes.md", "aliases.md"}, func(r *reader) {
		g := &sitesGuide{reader: r, lists: map[string]string{}}
		r.install("bin/start-worker", startWorkerScript)
		r.start("quorate serve --set replica.data_dir=data")
		r.awaitReplica()

		g.setUpSites()
		g.loseBalancer()
		g.nameApplications()
		g.changeHostNames()
		g.mistypeBalancer()
		g.adoptSite()
		g.publishUnderAnotherPath()
		g.selectStaging()
		g.routeByAlias()
	})
}

// A sitesGuide is a reader of the guides to sites, who collects their snippets in sites.yaml.
type sitesGuide struct {
	*reader
	lists map[string]string // the items of shared.sites and shared.rules, by their key's line
}

// addSnippet appends the items of the first YAML block that contains a text to sites.yaml.
func (g *sitesGuide) addSnippet(text string) {
	g.t.Helper()
	for _, block := range g.codeBlocks("yaml") {
		if !strings.Contains(block, text) {
			continue
		}
		var key string
		for line := range strings.Lines(block + "\n") {
			if strings.HasPrefix(line, "    - ") {
				g.lists[key] += line
			} else if strings.HasSuffix(line, ":\n") {
				key = line
			} else if line != "\n" { // a setting that is no list
				g.lists[line] = ""
			}
		}
		g.saveSettings()
		return
	}
	g.t.Fatalf("the page has no YAML block with %q", text)
}

const (
	sitesKey = "  sites:\n"
	rulesKey = "  rules:\n"
)

// edit replaces a text in one list of sites.yaml.
func (g *sitesGuide) edit(key, from, to string) {
	g.lists[key] = strings.Replace(g.lists[key], from, to, 1)
	g.saveSettings()
}

func (g *sitesGuide) saveSettings() {
	text := "shared:\n"
	for key, items := range g.lists {
		text += key + items
	}
	g.save("sites.yaml", text)
}

// applySettings applies sites.yaml where the page only says to do so.
func (g *sitesGuide) applySettings() {
	g.t.Helper()
	g.expect("quorate config apply sites.yaml", "", 0, "Applied")
}

// startWorker starts an example worker, and waits until it accepts new sessions.
func (g *sitesGuide) startWorker(name, flags string) {
	g.t.Helper()
	g.expect("start-worker "+name+" "+flags, "", 0, "")
	g.expect("quorate workers", "quorate workers", 0, `(?m)^`+name+` +\S+ +100 +[1-9].* up$`)
}

func (g *sitesGuide) expectStatus(url, want string) {
	g.t.Helper()
	curl := "curl -s -o /dev/null -w '%{http_code}' --connect-to ::127.0.0.1:8080 http://" + url
	g.expect(curl, "", 0, "^"+want+"$")
}

func (g *sitesGuide) setUpSites() {
	g.addSnippet("*.blog.example")
	g.runAsShown("quorate config apply", 0)
	g.startWorker("shop-1", "--balancer shop --context /cart")
	g.startWorker("shop-2", "--balancer shop --context /cart")
	g.startWorker("home-1", "--balancer home --context /")
	g.startWorker("billing-1", "--balancer billing --context /,/billing")
	g.awaitAsShown("quorate contexts", 0)
	g.runAsShown("for url in", 0)
	g.runAsShown("quorate why http://portal.example/billing/", 0)
	g.expect("quorate status", "", 3, `no available worker for \*\.blog\.example/`)
	g.expectStatus("SHOP.example:81/cart/", "200")
	g.expect("quorate why http://portal.example/billing2", "", 0, "only the balancer home")
}

func (g *sitesGuide) loseBalancer() {
	g.expect("start-worker shop-3 --context /cart", "", 0, "")
	g.expect("quorate status", "quorate status", 3, "(?i)no requests reach shop-3")
	g.expectStatus("127.0.0.1/cart/", "404")
	g.expect("kill $(cat shop-3.pid) && flock shop-3.lock true", "", 0, "")
}

func (g *sitesGuide) nameApplications() {
	g.runAsShown("quorate hold", 0)
	g.startWorker("blog-1", "--balancer blog --context /")
	g.install("deploy.sh", "exit 1") // must exist, but never runs
	g.runAsShown("quorate workers roll --context / ", 2)

	// The rows of the table about the wildcard site.
	for name, otherBlog := range map[string]string{"news.blog.example/": "200", "*.blog.example/": "503"} {
		g.expect("quorate hold --context '"+name+"'", "", 0, "held")
		g.expectStatus("news.blog.example/", "503")
		g.expectStatus("other.blog.example/", otherBlog)
		g.expectStatus("portal.example/", "200")
		g.expect("quorate release --context '"+name+"'", "", 0, "released")
	}
}

func (g *sitesGuide) changeHostNames() {
	const lastName, withNewName = "www.shop.example", "www.shop.example, store.example"
	g.addSnippet("path_prefix: /cart/admin")
	g.applySettings()
	g.edit(sitesKey, lastName, withNewName)
	g.runAsShown("quorate config apply", 1)
	g.edit(rulesKey, lastName, withNewName)
	g.runAsShown("quorate config apply", 0)
	g.expectStatus("store.example/cart/", "200")

	delete(g.lists, rulesKey)
	g.addSnippet("registered_balancer")
	g.applySettings()
	g.runAsShown("curl", 0)
}

func (g *sitesGuide) mistypeBalancer() {
	g.edit(sitesKey, "home", "hmoe")
	g.runAsShown("quorate config apply", 1)
	g.edit(sitesKey, "hmoe", "home")
}

func (g *sitesGuide) adoptSite() {
	g.addSnippet("serve_without_site")
	g.applySettings()
	g.startWorker("forum-1", "--context /forum")
	g.startWorker("forum-2", "--context /forum")
	g.install("set-balancer.sh", "start-worker $QUORATE_WORKER --balancer $1 --context /forum")
	roll := g.take("quorate workers roll --context /forum")
	quickRoll := strings.Replace(roll, " -- ", " --idle 0s --settle 1s --deadline 1m -- ", 1)
	g.expect(quickRoll, "", 0, g.outputAfter(roll))

	g.addSnippet("forum.example")
	g.runAsShown("quorate config apply sites.yaml --dry-run", 3)
	g.applySettings()
	g.expectStatus("forum.example/forum/", "200")
}

func (g *sitesGuide) publishUnderAnotherPath() {
	g.addSnippet("replace_prefix")
	g.applySettings()
	g.startWorker("wiki-1", "--balancer wiki --context /")
	g.awaitAsShown("quorate why http://portal.example/wiki/", 0)
}

func (g *sitesGuide) selectStaging() {
	g.startWorker("crm-1", "--balancer production --context /crm")
	g.startWorker("crm-2", "--balancer staging --context /crm")
	g.runAsShown("quorate rollout start /crm --to", 2)
	g.runAsShown("quorate rollout start /crm --balancer", 0)
}

func (g *sitesGuide) routeByAlias() {
	// An example worker has no aliases, so an agent registers its port under another name.
	g.start("quorate demo worker --name unregistered --mcmp 127.0.0.1:1 --listen 127.0.0.1:9000 --context /docs")
	agent := g.start("quorate agent --mcmp 127.0.0.1 --name docs-1 --port 9000 --context /docs --alias docs.example")
	g.awaitAsShown("quorate why http://docs.example/docs/", 0)
	g.runAsShown("quorate why http://www.docs.example/docs/", 0)
	agent.interrupt(0)
	g.awaitAsShown("quorate hosts", 0)
	g.expectStatus("docs.example/crm/", "404")
	g.runAsShown("quorate hosts forget", 0)
	g.expectStatus("docs.example/crm/", "200")
}
