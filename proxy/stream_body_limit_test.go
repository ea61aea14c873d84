package proxy

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/testenv"
)

func TestStreamOverBodyLimitOfRuleNamesTheRule(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, firstEvent)
		w.(http.Flusher).Flush()
		io.Copy(io.Discard, q.Body)
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	r := runH2(t, nil)
	r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	r.setRules(fsm.Rule{BodyBytes: new(int64(10))})
	r.register("w1", &worker{addr: server.Listener.Addr().String()})
	testenv.Eventually(t, "w1 is checked", func() bool { return r.UnreadyOf(t.Context(), "w1", appid.ID{Path: "/"}, false) == "" })

	client := dialH2(t, r.addr, nil)
	client.Request(1, false, "POST", "/")
	client.SendData(1, false, "short")
	testenv.Eventually(t, "the stream has dropped its rules", func() bool { return r.Table().RuleCounters()[0].Requests == 1 })
	client.SendData(1, false, "beyond the limit")
	testenv.Eventually(t, "the restriction is logged", func() bool { return strings.Contains(r.logs.String(), "setting=") })
	if logs := r.logs.String(); !strings.Contains(logs, "shared.rules[].body_bytes") {
		t.Errorf("log: %s", logs)
	}
}
