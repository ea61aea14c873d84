//go:build check

package interop

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/testenv"
)

// On a slow link, a page's time follows its size. The test compares the sizes, and logs the times for the manual.
func TestCheckFirstPageIsSmallerThanBehindOtherProxies(t *testing.T) {
	testenv.SkipIfShort(t)
	const maxShare = 0.45
	files := filepath.Join(javatest.Maven(t, "testdata/swagger-ui"), "META-INF/resources/webjars/swagger-ui/5.35.1")
	worker := httptest.NewServer(http.FileServer(http.Dir(files)))
	defer worker.Close()
	address := worker.Listener.Addr().String()

	site := newNginxSite(t)
	own := loadFirstPage(t, "quorate", site.startQuorate("shared:\n  workers: [{name: app-1, url: 'http://"+address+"'}]\n").plain)
	for name, peer := range map[string]string{
		"nginx": site.startNginx("location / { proxy_pass http://" + address + "; }").plain,
		"Caddy": site.startCaddy(address),
	} {
		if other := loadFirstPage(t, name, peer); own > maxShare*other {
			t.Errorf("the page has %.0f bytes, and %.0f behind %s", own, other, name)
		}
	}
}

// startCaddy starts Caddy in front of a worker, and returns its address.
func (s *nginxSite) startCaddy(worker string) string {
	address, dir := e2ekit.FreeAddress(s.t), s.t.TempDir()
	file := filepath.Join(dir, "Caddyfile")
	s.writeFile(file, fmt.Sprintf("{\nadmin off\n}\nhttp://%s {\nbind 127.0.0.1\nreverse_proxy %s\n}\n", address, worker))
	cmd := exec.Command("caddy", "run", "--config", file)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+dir, "XDG_DATA_HOME="+dir)
	appserver.StartProcess(s.t, "caddy", cmd)
	e2ekit.WaitFor(s.t, e2ekit.Timeout, "Caddy to listen", func() error {
		response, err := http.Get("http://" + address)
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
	return address
}

// loadFirstPage opens the application in a new browser on a slow link, and returns the number of bytes transferred.
func loadFirstPage(t *testing.T, proxy, address string) (size float64) {
	const bytesPerSecond = 1_600_000 / 8
	slowLink := network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: []*network.Conditions{
		{Latency: 150, DownloadThroughput: bytesPerSecond, UploadThroughput: bytesPerSecond},
	}}
	browser := startProductBrowser(t, address)
	browser.do(chromedp.Func(func(ctx context.Context, at *chromedp.Target) error {
		_, err := cdp.Call(ctx, at, network.EmulateNetworkConditionsByRule, slowLink)
		return err
	}))
	browser.read("http://"+address+"/", "Explore")

	measure := func(expression string) float64 {
		value, err := chromedp.Run(browser.ctx, chromedp.Evaluate[float64](expression))
		appserver.Must(t, err)
		return value
	}
	size = measure(`performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)`)
	seconds := measure(`performance.getEntriesByType('navigation')[0].loadEventStart / 1000`)
	t.Logf("%s: %.0f KB in %.2f s", proxy, size/1000, seconds)
	return size
}
