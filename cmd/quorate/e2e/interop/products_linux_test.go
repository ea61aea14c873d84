//go:build check

package interop

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
	"github.com/quorate/quorate/test/testenv"
)

// Keycloak, Gitea and Tomcat run at /, set up as docs/recipes.md says. Whatever happens to one of them, the
// clients of the other two do not notice.
func TestCheckProductsSideBySide(t *testing.T) {
	testenv.SkipIfShort(t)
	k := &productScenario{productCluster: startProductCluster(t, shopSettings, keycloakRecipe, giteaRecipe), report: e2ekit.Report{T: t}}
	defer k.report.Print()
	tomcats := &shopTomcats{c: k.productCluster, classes: appserver.BuildTomcat(t), running: map[string]*appserver.Tomcat{}}
	shop := tomcats.product()
	k.products = []*product{k.newKeycloak(), k.newGitea(), shop}
	for _, p := range k.products {
		p.start()
	}
	e2ekit.WaitFor(t, productStart, "all workers to register", func() error { // an earlier request would count as an error
		if workers := k.Status(0).Workers; workers.Usable < 5 || len(workers.Unavailable) > 0 {
			return fmt.Errorf("%+v", workers)
		}
		return nil
	})
	k.AwaitWorkersUp("sso1", "git1", "blue1", "blue2")
	k.checkLogins()
	k.waitStatus(&product{host: "sso.example", page: "/admin/master/console/"}, http.StatusForbidden)
	k.checkErrorsStayWith(shop, tomcats)

	for _, p := range k.products {
		k.besides(p, "is held", func() {
			k.run("hold", "--context", p.host+"/")
			k.waitStatus(p, http.StatusServiceUnavailable)
			k.run("release", "--context", p.host+"/")
		})
		k.besides(p, "is overloaded", func() { k.overload(p) })
		k.besides(p, "is stopped", func() {
			p.stop()
			k.waitStatus(p, http.StatusServiceUnavailable)
			p.start()
		})
	}
	k.besides(shop, "is rolled", func() { k.roll(tomcats) })
	k.besides(shop, "is rolled out", func() {
		tomcats.start("green1")
		k.AwaitWorkersUp("green1")
		clients := k.startClients(shop, 4)
		k.run("rollout", "start", "shop.example/", "--to", "green", "--steps", "50,100", "--interval", "2s", "--min-requests", "20")
		k.run("rollout", "finish", "shop.example/")
		clients.Stop()
	})
}

// productStart bounds the start of a product. Keycloak can need minutes on a busy host.
const productStart = 5 * time.Minute

type productScenario struct {
	*productCluster
	report   e2ekit.Report
	products []*product
}

func (k *productScenario) checkLogins() {
	b := startProductBrowser(k.t, k.secure[1])
	b.logIn("https://sso.example/realms/master/account/", "input#username", "Personal info")
	b.logIn("https://git.example/user/login", "input#user_name", "Repositories")
	b.read("https://shop.example/session", "count 1")

	b.read("https://sso.example/realms/master/account/", "Personal info")
	b.read("https://git.example/user/settings", "Public Profile")
	b.read("https://shop.example/session", "count 2")
	k.report.Add("Chromium", "logged in to Keycloak and Gitea, and kept a session with Tomcat")
}

// checkErrorsStayWith makes the shop respond with 500. Only its own page in the console reports errors.
func (k *productScenario) checkErrorsStayWith(shop *product, tomcats *shopTomcats) {
	k.besides(shop, "fails", func() {
		tomcats.running["blue1"].Do("break /")
		k.provokeErrors(k.loadOf(shop, 4), http.StatusInternalServerError, 3)
		tomcats.running["blue1"].Do("repair /")
	})
	b := startProductBrowser(k.t, k.secure[0])
	for _, p := range k.products {
		shown := b.read("http://"+k.Replicas[0].Admin+"/application?path="+url.QueryEscape(p.host+"/"), p.host)
		if isFaultless := strings.Contains(shown, "Error rate 0%") && strings.Contains(shown, p.host+"/ Healthy"); isFaultless == (p == shop) {
			k.t.Errorf("the console shows for %s: %s", p.host, shown)
		}
	}
}

// besides disturbs p and waits until it has recovered, while the other products have clients.
func (k *productScenario) besides(p *product, what string, disturb func()) {
	var bystanders []*loadgen.Load
	for _, other := range k.products {
		if other != p {
			bystanders = append(bystanders, k.startClients(other, 3))
		}
	}
	disturb()
	k.waitStatus(p, http.StatusOK)
	served := 0
	for _, clients := range bystanders {
		served += len(clients.Stop().Served())
	}
	k.report.Add(p.host+" "+what, "the other sites served %d requests", served)
}

// overload adds more clients than the limit and the queues admit.
func (k *productScenario) overload(p *product) {
	k.provokeErrors(k.loadOf(p, 400), http.StatusServiceUnavailable, 500)
}

func (k *productScenario) roll(tomcats *shopTomcats) {
	k.AwaitWorkersUp("blue1", "blue2")
	var restarted []string
	k.Must(standin.Deploy(func(command []string) {
		k.run(append([]string{"workers", "roll", "--context", "shop.example/", "--idle", "1s", "--settle", "1s", "--"}, command...)...)
	}, func(route string) error {
		restarted = append(restarted, route)
		if !strings.HasPrefix(route, "blue") {
			return fmt.Errorf("%s belongs to another site", route)
		}
		err := tomcats.running[route].Stop()
		tomcats.start(route)
		return err
	}))
	if !slices.Equal(restarted, []string{"blue1", "blue2"}) {
		k.t.Errorf("the roll restarted %q", restarted)
	}
}

// newClient returns a client that finds all sites at one replica.
func (k *productScenario) newClient(replica int) *http.Client {
	return &http.Client{Timeout: e2ekit.Timeout, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: k.certificate.Pool()},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, k.secure[replica])
		},
	}}
}

// get returns the status code of the product's page, or 0 if there is no complete response.
func (p *product) get(client *http.Client) int {
	response, err := client.Get("https://" + p.host + p.page)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return 0
	}
	return response.StatusCode
}

// waitStatus waits until all replicas respond with the status code.
func (k *productScenario) waitStatus(p *product, want int) {
	k.t.Helper()
	for i, r := range k.Replicas {
		client := k.newClient(i)
		defer client.CloseIdleConnections()
		e2ekit.WaitFor(k.t, productStart, fmt.Sprintf("%s to respond with %d for %s", r.Name, want, p.host), func() error {
			if status := p.get(client); status != want {
				return fmt.Errorf("status %d", status)
			}
			return nil
		})
	}
}

// loadOf describes n clients that request the page of one product, spread over the replicas.
func (k *productScenario) loadOf(p *product, n int) loadgen.Config {
	return loadgen.Config{
		Targets: k.secure, Clients: n, Rate: float64(10 * n), Host: p.host, Timeout: e2ekit.Timeout, Visit: loadgen.Get(p.page),
		TLS: &tls.Config{RootCAs: k.certificate.Pool(), ServerName: p.host},
	}
}

// startClients starts n clients of a product, whose requests must all succeed.
func (k *productScenario) startClients(p *product, n int) *loadgen.Load {
	clients := loadgen.Start(k.t, k.loadOf(p, n))
	clients.WaitRequests(2 * n)
	return clients
}

// provokeErrors runs a load until n responses have had the status code.
func (k *productScenario) provokeErrors(cfg loadgen.Config, status, n int) {
	cfg.MayFail = true
	clients := loadgen.Start(k.t, cfg)
	clients.WaitMore(n, fmt.Sprint("responses with status ", status), func(r loadgen.Record) bool { return r.Status == status })
	clients.Stop()
}
