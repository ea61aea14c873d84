package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/raftnode/archive"
)

// The page shows the API's explanation of a request and suggests remedies for errors.
func TestWhyPage(t *testing.T) {
	unavailable, unknown := 503, 404
	var asked []api.WhyRequest
	hold := &api.Hold{Mode: "hold", By: "ops", Reason: "new version"}
	url := startConsole(t, func(c *Config) {
		c.Workers = func() api.Workers {
			on := func(h *api.Hold) []api.Context {
				return []api.Context{{Path: "/shop", Status: "ENABLED", Effective: "ENABLED", Hold: h}}
			}
			return api.Workers{Workers: []api.Worker{
				{Route: "app-1", Status: "held", Hold: hold, Contexts: on(nil)},
				{Route: "app-2", Status: "unreachable", Contexts: on(nil)},
				{Route: "app-3", Status: "up", Usable: true, Contexts: on(hold)},
				{Route: "app-10", Status: "up", Usable: true, Contexts: []api.Context{{Path: "/shop", Status: "STOPPED", Effective: "STOPPED"}}},
				{Route: "app-9", Status: "up", Usable: true, Contexts: []api.Context{{Path: "/shop", Status: "STOPPED", Effective: "STOPPED"}}},
			}}
		}
		c.Why = func(q api.WhyRequest) (api.Why, error) {
			asked = append(asked, q)
			why := api.Why{Index: 7, At: "2026-11-24T21:12:06Z", Context: "/shop", Steps: []api.Step{{Step: "at", Detail: "7, 2026-11-24T21:12:06Z"}, {Step: "context", Detail: "/shop: <b>"}}}
			switch {
			case q.At == "never":
				return why, api.InvalidRequestError{Field: "at", Err: &archive.TooEarlyError{Asked: "never", Earliest: "12"}}
			case q.Path == "/nothing", q.Host == "shop":
				why.Context, why.Status, why.NoContext = "", &unknown, true
				why.Steps = append(why.Steps, api.Step{Step: "answer", Detail: "404, no context"})
				return why, nil
			case q.Path == "/lost":
				why.Worker, why.Problem, why.Consequence = "app-2", "cannot be reached", "503 unless it is back"
				why.Steps = append(why.Steps, api.Step{Step: "answer", Detail: "app-2, but it cannot be reached: 503 unless it is back"})
				return why, nil
			case len(q.Cookies) > 0:
				why.Worker, why.Failover = "app-3", "session moved from app-1"
				why.Steps = append(why.Steps, api.Step{Step: "worker", Worker: "app-3", Detail: "app-3 up: takes new sessions"}, api.Step{Step: "answer", Detail: "app-3, session moved from app-1"})
				return why, nil
			}
			why.Status = &unavailable
			for _, name := range []string{"app-1 held", "app-2 unreachable", "app-3 held", "app-9 up", "app-10 up"} {
				worker, status, _ := strings.Cut(name, " ")
				why.Steps = append(why.Steps, api.Step{Step: "worker", Worker: worker, Status: status, Why: "whatever", Detail: name + ": whatever"})
			}
			why.Steps = append(why.Steps, api.Step{Step: "answer", Detail: "503, no usable worker"})
			return why, nil
		}
	}).URL + "/why"
	assertPageContains(t, url, `name="url" value=""`)
	assertPageContains(t, url+"?url=/shop/", `<span class="bad">The client receives</span> <bdi>503, no usable worker</bdi>`, "<bdi>/shop: &lt;b&gt;</bdi>",
		`<bdi>app-1</bdi></a> <bdi>was put on hold by ops (new version).</bdi> <button type="button" data-act="release" data-worker="app-1"`,
		"<bdi>is unreachable. Restart the worker", `<bdi>app-9</bdi></a>, <a href="/workers/app-10"><bdi>app-10</bdi></a> <bdi>was stopped by the worker itself`, `href="/time?about=%2Fshop"`, `data-act="release" data-worker="app-3" data-context="/shop"`, "<code>quorate why /shop/</code>")
	assertPageContains(t, url+"?url=http://a.example/shop/&cookie=8F.app-1", `<a href="/workers/app-3"><bdi>app-3</bdi></a>, <bdi>session moved from app-1</bdi>`,
		"<code>quorate why http://a.example/shop/ --cookie JSESSIONID=8F.app-1</code>")
	assertPageContains(t, url+"?url=/nothing", "No application matches this URL.")
	assertPageContains(t, url+"?url=/lost", `<bdi>app-2</bdi></a> <span class="bad">cannot be reached</span>: the client receives <bdi>503 unless it is back</bdi>`)
	assertPageContains(t, url+"?url=shop", `Did you mean <a href="/why?url=%2Fshop">`)
	assertPageContains(t, url+"?url=/shop&at=never", `name="at" value="never" placeholder="now, 10m, 14:05" size="14" aria-invalid="true"`, `<a href="/why?at=12&amp;url=%2Fshop">Use the earliest available time</a>`)
	assertPageContains(t, url+"?url=http://", "must be http://HOST/PATH, HOST/PATH or /PATH", `aria-invalid="true"`)
	if got := fmt.Sprint(asked[1].Host, asked[1].Path, asked[1].Scheme, asked[1].Cookies); got != "a.example/shop/http[JSESSIONID=8F.app-1]" {
		t.Error(got)
	}
}

func TestPastedCookies(t *testing.T) {
	for pasted, want := range map[string]string{
		"":                            "[]",
		"8F.app-4":                    "[JSESSIONID=8F.app-4]",
		"JSESSIONID=8F.app-4; a=b:c":  "[JSESSIONID=8F.app-4; a=b:c]",
		"Cookie: JSESSIONID=8F.app-4": "[JSESSIONID=8F.app-4]",
		"cookie:SID=1":                "[SID=1]",
	} {
		if got := fmt.Sprint(parsePastedCookie(pasted)); got != want {
			t.Errorf("%q: %s, want %s", pasted, got, want)
		}
	}
}

func TestRemedyBlamesTheWorkerOnlyIfItsStatusIsTheCause(t *testing.T) {
	const stopped = "was stopped by the worker itself."
	for status, want := range map[string]string{"up": stopped, "standby": stopped, "slow": stopped, "down": "is down."} {
		w := api.Worker{Route: "w1", Status: status, Usable: status == "slow", Contexts: []api.Context{{Path: "/shop", Status: "STOPPED"}}}
		y := whyPage{Answer: new(api.Why), Workers: make([]candidate, 1)}
		y.Answer.Context, y.Workers[0].Name = "/shop", "w1"
		y.suggestRemedies(&api.Workers{Workers: []api.Worker{w}}, nil, "")
		if len(y.Next) != 1 || !strings.HasPrefix(y.Next[0].Text, want) {
			t.Errorf("%s: got %+v, want %q", status, y.Next, want)
		}
	}
}
