package mcmp

import (
	"encoding/xml"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/testenv"
)

var rewriteHostile = flag.Bool("rewrite-hostile", false, "write testdata/hostile.txt anew")

// The limits that are configured for the hostile registrations.
const (
	hostileWorkers  = 20
	hostileAliases  = 5
	hostileContexts = 10
)

// The test sends the registrations in testdata/hostile.txt to a listener. None of them may make
// INFO unparsable, exceed a limit or affect another worker.
func TestHostileRegistrationsAreContained(t *testing.T) {
	testenv.SkipIfShort(t)
	r := newTestServer(t, func(_ *testServer, c *Config) { c.Rate, c.MaxMessage = -1, 64<<10 })
	settings := fsm.DefaultSettings()
	settings.MaxWorkers, settings.MaxAliases, settings.MaxContexts = hostileWorkers, hostileAliases, hostileContexts
	if res, err := r.apply(fsm.Command{Origin: fsm.FromSystem, Op: fsm.OpSettings, Settings: &settings}); err != nil || res.Code != fsm.OK {
		t.Fatal(res, err)
	}
	r.roundTrip(t, "CONFIG", "/", "JVMRoute=good&Host=10.0.0.1&Port=8009&Type=http")
	r.roundTrip(t, "ENABLE-APP", "/", "JVMRoute=good&Alias=localhost&Context=/shop")
	r.roundTrip(t, "STATUS", "/", "JVMRoute=good&Load=50")

	text, err := os.ReadFile("testdata/hostile.txt")
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	families, sent := 0, 0
	lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		fmt.Fprintln(&out, line)
		if strings.HasPrefix(line, "# ") && i > 0 && lines[i-1] == "" {
			families++
		}
		if line == "" || line[0] == '#' {
			continue
		}
		parts := strings.SplitN(line, " ", 3)
		got := r.sendHostile(t, expand(parts[0]), expand(parts[1]), expand(parts[2]))
		sent++
		fmt.Fprintf(&out, "  %s\n", got)
		if i+1 < len(lines) && strings.HasPrefix(lines[i+1], "  ") {
			if i++; !*rewriteHostile && lines[i] != "  "+got {
				t.Errorf("%.80s\nwant %s\n got %s", line, lines[i], got)
			}
		} else if !*rewriteHostile {
			t.Errorf("%.80s: no answer in the file", line)
		}
		r.checkInvariants(t, line)
		if t.Failed() {
			return
		}
	}
	if *rewriteHostile {
		if err := os.WriteFile("testdata/hostile.txt", []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d hostile registrations in %d families", sent, families)
}

// sendHostile sends one registration and returns the reply, truncated if it is long.
func (r *testServer) sendHostile(t *testing.T, method, target, body string) string {
	c := r.dial(t)
	defer c.Close()
	a := fmt.Sprintf("%.120s", c.roundTrip(method, target, body))
	if !isASCII(a) {
		a = strconv.QuoteToASCII(a)
	}
	return a
}

// checkInvariants checks the properties that must hold after every registration.
func (r *testServer) checkInvariants(t *testing.T, line string) {
	t.Helper()
	a := r.roundTrip(t, "INFO", "/", "")
	info, err := client.ParseInfo(a.body)
	if err != nil {
		t.Fatalf("%.80s: INFO: %v", line, err)
	}
	good, ok := info.Node("good")
	if !ok || good.Field("Host") != "10.0.0.1" || good.Field("Balancer") != "mycluster" || len(good.VHosts) == 0 || good.VHosts[0].Aliases[0] != "localhost" {
		t.Errorf("%.80s: good has become %+v", line, good)
	}
	st := r.State()
	if len(info.Nodes) != len(st.LiveNodes()) || len(info.Nodes) > hostileWorkers {
		t.Errorf("%.80s: INFO shows %d workers, the state has %d", line, len(info.Nodes), len(st.LiveNodes()))
	}
	for _, n := range info.Nodes {
		aliases, contexts := 0, 0
		for _, v := range n.VHosts {
			aliases += len(v.Aliases)
			contexts += len(v.Contexts)
		}
		if aliases > hostileAliases || contexts > hostileContexts {
			t.Errorf("%.80s: %q has %d aliases, %d contexts", line, n.Name, aliases, contexts)
		}
		if localstate.Live(st, fsm.JVMRoute(n.Name)) == nil {
			t.Errorf("%.80s: INFO shows %q, which is not registered", line, n.Name)
		}
	}
	for _, x := range [][]byte{infoXML(infoNodes(st), r.server.cfg.Counters).bytes(), bodyWriter(func(w io.Writer) { dumpXML(w, st.Balancers(), st.LiveNodes()) }).bytes()} {
		for d := xml.NewDecoder(strings.NewReader(string(x))); ; {
			if _, err := d.Token(); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("%.80s: %v in %s", line, err, x)
			}
		}
	}
}
