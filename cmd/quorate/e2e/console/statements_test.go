//go:build check

package console

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
)

// The tests in this file check that a page says what is true for clients.

func TestCheckConsoleFollowsAnApplicationThatLeavesItsLastWorker(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	applySettings(c, "wait_worker: 10m, applications: [{context: /news, wait_worker: 0s}]")
	worker := c.StartWorker("app-1", "/shop", "/news")
	traffic, _ := c.Addresses()
	for range 20 {
		e2ekit.CheckResponseStatus(t, c, "/shop/", http.StatusOK)
		e2ekit.CheckResponseStatus(t, c, "/news/", http.StatusOK)
	}
	b := startBrowser(t)
	admin := c.Replicas[0].Admin
	c.Must(worker.Leave(t.Context()))
	for range 3 {
		conn, err := net.Dial("tcp", traffic[0])
		c.Must(err)
		defer conn.Close()
		fmt.Fprint(conn, "GET /shop/ HTTP/1.1\r\nHost: localhost\r\n\r\n")
	}
	b.runSubtest(t, "while requests wait", func(t *testing.T) {
		b.open(admin, "/application?path=/shop")
		b.waitText("3 requests wait for a worker")
		b.audit("application-awaited")
		b.open(admin, "/applications")
		b.waitRow("/shop", "Down", "3 requests wait for a worker")
	})
	loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 10, Rate: 50, MayFail: true, Visit: loadgen.Get("/news/")})
	b.runSubtest(t, "when it stays away", func(t *testing.T) {
		b.open(admin, "/")
		b.waitRow("/news", "Failing", "no worker has the application any more")
		b.waitLiveUpdate()
		b.audit("overview-vanished")
		b.checkTextAbsent("served by other workers")
		if headline := mustEvalJS[string](b, "() => document.getElementById('verdict').innerText"); strings.Count(headline, "/news") != 1 {
			t.Errorf("the headline is %q", headline)
		}
	})
}

// startOnSite starts a worker that has its contexts under one host name.
func startOnSite(c *e2ekit.Cluster, name, host string, contexts ...string) *localcluster.Worker {
	_, mcmp := c.Addresses()
	w := e2ekit.NewWorker(c.T, localcluster.WorkerConfig{Name: name, Contexts: contexts, Balancers: mcmp, Registration: func(conf *client.Config) {
		conf.Hosts = []client.Host{{Name: host, Contexts: conf.Hosts[0].Contexts}}
	}})
	w.Register()
	c.AwaitWorkersUp(name)
	return w
}

// fetchFromSite sends a GET request to the first replica, and returns the status code.
func fetchFromSite(c *e2ekit.Cluster, host, target string) int {
	c.T.Helper()
	request, err := http.NewRequestWithContext(c.T.Context(), http.MethodGet, "http://"+c.Replicas[0].Traffic+target, nil)
	c.Must(err)
	request.Host = host
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	c.Must(err)
	response.Body.Close()
	return response.StatusCode
}

func TestCheckConsoleDescribesSitesAndWorkers(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, TCP: []string{"db"}})
	c.StartAll()
	startOnSite(c, "alpha-1", "alpha.example", "/shop")
	startOnSite(c, "beta-1", "beta.example", "/shop")
	b := startBrowser(t)
	admin := c.Replicas[0].Admin

	b.runSubtest(t, "the errors of a top path", func(t *testing.T) {
		for _, host := range []string{"alpha.example", "beta.example", "beta.example"} {
			fetchFromSite(c, host, "/shop/cart?do=status&code=500")
		}
		b.open(admin, "/requests")
		b.waitRow("GET beta.example/shop/cart", "500")
		b.open(admin, "/requests?top=errors")
		mustEvalJS[bool](b, "() => { document.querySelector('#requests tbody tr:last-child a.bad').click(); return true }")
		b.waitRow("GET alpha.example/shop/cart", "500")
		b.checkTextAbsent("beta")
		b.audit("requests-of-a-site")
	})
	b.runSubtest(t, "a search for the name of a row", func(t *testing.T) {
		for path, row := range map[string]string{"/applications": "alpha.example/shop", "/workers": "alpha-1"} {
			b.open(admin, path)
			b.fill("Search", "alpha.example/shop")
			b.click("Filter")
			b.waitTextGone("beta")
			b.waitRow(row)
		}
	})
	b.runSubtest(t, "the focus after a hold", func(t *testing.T) {
		b.open(admin, "/applications")
		b.click("Hold… beta.example/shop")
		b.click("Hold")
		b.waitText("Maintenance mode is on")
		b.waitRow("beta.example/shop", "Maintenance")
		b.click("Close")
		b.waitTrue("the focus in the row", "() => document.activeElement.matches('#matrix button') && document.activeElement.closest('tr').innerText.includes('beta')")
		b.open(admin, "/workers")
		b.click("Hold… alpha-1")
		b.click("Hold")
		b.waitText("alpha-1 receives no requests")
		b.click("Close")
		b.waitTrue("the focus in the row", "() => document.activeElement.ariaLabel === 'Release… alpha-1'")
	})
	b.runSubtest(t, "the history on a phone", func(t *testing.T) {
		b.setScreen(screen{"light", 360, 780})
		defer b.setScreen(screen{"light", 1280, 900})
		b.open(admin, "/time")
		b.waitText("alpha-1")
		b.saveScreenshot("history-360", chromedp.FullScreenshot(100))
		if mustEvalJS[bool](b, "() => [...document.querySelectorAll('#happened td')].some(cell => cell.getBoundingClientRect().right > innerWidth)") {
			t.Error("a column is outside the screen")
		}
	})
	b.runSubtest(t, "the release of a removed worker", func(t *testing.T) {
		gone := startOnSite(c, "gone-1", "gone.example", "/shop")
		c.WantOutput("hold gone-1", 0)
		gone.Kill()
		c.WantOutput("workers remove gone-1", 0)
		b.open(admin, "/workers")
		b.click("Release… gone-1")
		b.click("Release")
		b.waitText("Released.")
	})
	b.runSubtest(t, "the connections of a TCP worker", func(t *testing.T) {
		db, err := standin.StartTCPWorker("db-1", func(string) {})
		c.Must(err)
		defer db.Kill()
		c.Must(expectOutput(c, 0, "db-1", "workers", "add", "db-1", "--url", db.URL(), "--balancer", "db"))
		c.AwaitWorkersUp("db-1")
		for range 2 {
			conn, err := standin.DialTCP(c.Replicas[0].TCP["db"], e2ekit.Timeout)
			c.Must(err)
			defer conn.Close()
		}
		b.open(admin, "/workers/db-1")
		b.waitTrue("two connections in use", `() => document.querySelector('[data-label="Connections in use"]')?.innerText.startsWith('2')`)
	})
}

// firstOutcomeHook records the first result that a dialog shows.
const firstOutcomeHook = `() => {
	window.firstOutcome = ''
	new MutationObserver(() => { window.firstOutcome ||= actDialog.open && actDialog.querySelector('.outcome')?.innerText || '' })
		.observe(actDialog, { childList: true, subtree: true })
	return true
}`

// confirm clicks the button of the open dialog, and checks the first result that the dialog shows.
func (b *tab) confirm(button, want string) {
	b.t.Helper()
	b.waitText("Equivalent command")
	mustEvalJS[bool](b, firstOutcomeHook)
	b.click(button)
	b.waitTrue("the result", "() => firstOutcome !== ''")
	if got := mustEvalJS[string](b, "() => firstOutcome"); !strings.Contains(got, want) {
		b.t.Errorf("%s: the first result is %q, want %q", button, got, want)
	}
	b.click("Close")
}

func TestCheckConsoleDescribesRolloutsAndTheirResults(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartInDomain("blue1")
	c.StartInDomain("green1")
	c.Must(expectOutput(c, 0, "blue", "rollout", "set-live", "/shop", "--to", "blue"))
	at := c.Replicas[c.FollowerIndex()]
	b := startBrowser(t)
	b.open(at.Admin, "/rollouts")

	b.runSubtest(t, "the form has the flag that a refusal advises", func(t *testing.T) {
		b.click("Start a rollout…")
		b.fill("Application", "/shop")
		b.fill("Domain of the new version", "green")
		b.click("Start a rollout")
		b.waitText("add --reuse-workers")
		b.click("Roll out the version that replaced workers still run (--reuse-workers)")
		b.waitText("quorate rollout start /shop --to green --reuse-workers")
		b.audit("rollout-reuse")
		b.confirm("Start a rollout", "The rollout is running")
	})
	b.runSubtest(t, "live versions during a rollout", func(t *testing.T) {
		b.waitRow("/shop", "blue", "The rollout of /shop decides")
		b.audit("rollout-over-live-version")
	})
	b.runSubtest(t, "a dialog shows the state after its action", func(t *testing.T) {
		for _, step := range [][3]string{
			{"Pause…", "Pause the rollout", "paused"},
			{"Resume…", "Resume the rollout", "running"},
			{"Roll back…", "Roll back the rollout", "rolled back"},
		} {
			b.click(step[0])
			b.confirm(step[1], step[2])
		}
		b.open(at.Admin, "/")
		for _, next := range []string{at.Name, c.Replicas[c.LeaderIndex()].Name} {
			b.click("Transfer leadership…", next)
			b.confirm("Transfer leadership", next+" is the leader")
		}
	})
}

func TestCheckConsoleAsksToSignInAfterARevocation(t *testing.T) {
	t.Parallel()
	const owner = "token-of-the-owner"
	dir := t.TempDir()
	tokens, ownerFile := filepath.Join(dir, "tokens"), filepath.Join(dir, "owner")
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	c.WriteFile(tokens, fmt.Sprintf("owner admin %x\n", sha256.Sum256([]byte(owner))))
	c.WriteFile(ownerFile, owner)
	restartWithTokens(c, tokens)
	_, token, _ := c.RunCLI(0, "tokens", "add", "ann", "--role", "drain", "--token-file", ownerFile)
	b := startBrowser(t)
	callDevTools(b, network.SetExtraHTTPHeaders, network.SetExtraHTTPHeadersParams{Headers: network.Headers{"Authorization": "Bearer " + strings.TrimSpace(token)}})
	b.open(c.Replicas[0].Admin, "/workers")
	b.click("Hold… app-1")
	b.waitText("Equivalent command")
	c.Must(expectOutput(c, 0, "ann", "tokens", "revoke", "ann", "--token-file", ownerFile))
	b.waitText("Reload the page to sign in again")
	b.click("Close")
	b.waitText("Your token is no longer valid", "Sign in again")
	b.checkTextAbsent("not responding")
	b.audit("signed-out")
}
