package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// The indexed lookups agree with a scan of all nodes, while workers register, move and leave.
func TestNodeLookupsMatchScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	hosts := []string{"10.0.0.1", "10.0.0.11", "[::1]", "App.example.org"}
	pick := func() string { return hosts[random.IntN(len(hosts))] }
	s := raisedState(t, SchemaVersion)
	for range 500 {
		c := Command{Origin: FromOperator, Op: OpDrop, Route: JVMRoute(fmt.Sprint("w", random.IntN(8)))}
		if random.IntN(4) > 0 {
			c.Op, c.Source, c.Gone = OpConfig, strings.Trim(pick(), "[]"), []JVMRoute{c.Route, "w0", "w1"}
			c.Config = &NodeConfig{Type: "http", Host: pick(), Port: 8 + 72*random.IntN(2), Fixed: c.Route > "w5"}
		}
		s, _ = mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time() + 3000, Commands: []Command{c}})
		scan := func(matches func(*Node) bool) []*Node {
			return slices.DeleteFunc(s.Nodes(), func(n *Node) bool { return n.Removed != 0 || !matches(n) })
		}
		if want := len(scan(func(*Node) bool { return true })); s.WorkerCount() != want {
			t.Fatalf("WorkerCount = %d, want %d", s.WorkerCount(), want)
		}
		for _, host := range hosts {
			want := scan(func(n *Node) bool { return n.Config.Host == host && n.Config.Port == 8 })
			if got := s.NodesAt(strings.ToUpper(host), 8); !slices.Equal(got, want) {
				t.Fatalf("NodesAt(%s, 8) = %v, want %v", host, got, want)
			}
			ip := strings.Trim(host, "[]")
			want = scan(func(n *Node) bool { return n.Config.Host == host || n.Source == ip || n.Route == "w3" })
			if got := s.NodesFrom(ip, "w3"); !slices.Equal(got, want) {
				t.Fatalf("NodesFrom(%s) = %v, want %v", ip, got, want)
			}
		}
	}
	checkState(t, s)
}
