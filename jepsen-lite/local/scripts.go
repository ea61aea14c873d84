package local

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// commonScript is the script that every worker has. Each also has one with its own name, as if every worker ran
// another version.
const commonScript = "app.js"

const scriptInterval = 200 * time.Millisecond

// scriptText returns the content of a script. It is long enough to be compressed by default.
func scriptText(name string) string { return strings.Repeat("console.log('"+name+"');\n", 200) }

func (w *worker) serveScript(rw http.ResponseWriter, r *http.Request, name string) {
	if name != commonScript && name != w.spec.Name+".js" {
		http.NotFound(rw, r)
		return
	}
	rw.Header().Set("Content-Type", "text/javascript")
	rw.Header().Set("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
	io.WriteString(rw, scriptText(name))
}

// runScriptClient requests the script of one worker with a session of another, until the workload stops. Some scripts
// are those of other balancers and applications, which must stay hidden.
func (l *localRunner) runScriptClient(ctx context.Context) {
	rng := rand.New(rand.NewPCG(l.Seed, 2300))
	shop, others := l.features.Workers(l.Workers)
	for l.workload.Pause(scriptInterval) {
		session, owner := shop[rng.IntN(len(shop))].Name, shop[rng.IntN(len(shop))].Name
		r := l.replicas[rng.IntN(len(l.replicas))]
		o := history.Operation{Kind: history.Script, Who: "script-client", What: feature.Shop, Want: owner,
			Session: "0." + session, Via: r.Name}
		if rng.IntN(10) == 0 {
			owner = others[rng.IntN(len(others))].Name
			o.Want = ""
		}
		requestScript(ctx, &o, r.Traffic, owner+".js")
		l.record.Add(o)
	}
}

// requestScript performs and completes a history.Script operation.
func requestScript(ctx context.Context, o *history.Operation, address, name string) {
	ctx, cancel := context.WithTimeout(ctx, visitorPatience)
	defer cancel()
	o.Began = time.Now()
	o.Outcome = history.Unknown
	defer func() { o.Ended = time.Now() }()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+o.What+"/"+name+"?v=1", nil)
	if err != nil {
		o.Note = err.Error()
		return
	}
	request.Host = feature.Host
	request.AddCookie(&http.Cookie{Name: sessionCookie, Value: o.Session})
	response, err := oneTimeClient.Do(request)
	if err != nil {
		o.Note = err.Error()
		return
	}
	defer response.Body.Close()
	o.Status = response.StatusCode
	o.Worker = response.Header.Get("X-Worker")
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		o.Note = err.Error()
	case o.Status != http.StatusOK:
		o.Outcome = history.Refused
	default:
		o.Outcome = history.OK
		if string(text) != scriptText(name) {
			o.Saw = history.Altered
		}
	}
}
