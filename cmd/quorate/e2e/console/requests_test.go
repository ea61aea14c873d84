//go:build check

package console

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestCheckConsoleFindsPastedRequests(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	e2ekit.Fetch(t, c.Replicas[0].Traffic, "/shop/cart?do=status&code=500")
	b := startBrowser(t)
	search := func(field, text string) {
		t.Helper()
		b.open(c.Replicas[0].Admin, "/requests")
		b.click("More filters, or find a request ID")
		b.fill(field, text)
		b.click("Search")
		b.waitTrue("the result", "() => location.href.replace(location.origin, '') !== '/requests' && document.readyState === 'complete'")
	}
	search("Path prefix", "/shop/cart?do=status&code=500")
	b.waitRow("GET /shop/cart", "500")
	id := mustEvalJS[string](b, "() => document.querySelector('#requests tbody tr').dataset.key")
	search("Request ID", strings.ToLower(id))
	b.waitText("Attempts", id)
	search("Request ID", "   ")
	b.waitRow("GET /shop/cart", "500")
}
