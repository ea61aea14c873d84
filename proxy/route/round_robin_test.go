package route

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// A burst of 50 new sessions is distributed by load factor, regardless of earlier traffic and of
// the number of replicas. For comparison, httpd's mod_proxy_cluster sends such a burst to the
// workers that have had the fewest requests.
func TestBurstIsDistributedByLoadFactor(t *testing.T) {
	const waves, users, most = 5, 50, 1.25
	for _, loads := range [][]int{{100, 100, 100, 100}, {50, 50, 50, 100}} {
		for _, replicas := range []int{1, 3} {
			var ours, theirs [waves]float64
			var worlds []*fixture
			var formulas []*httpdBalancer
			for range replicas {
				w, f := newFixture(), &httpdBalancer{}
				for i, load := range loads {
					w.start(t, i, "localhost", load, "/app")
					*f = append(*f, &share{load: load})
				}
				for i := range 2 { // half of the workers also have a second application
					w.apply(t, appCommand(fsm.OpEnable, fmt.Sprintf("w%d", i), "localhost", "/other"))
				}
				worlds, formulas = append(worlds, w), append(formulas, f)
			}
			for wave := range waves {
				for r := range replicas {
					sendBackgroundTraffic(worlds[r], formulas[r], 100+37*(wave+r))
				}
				new, old := make([]int, len(loads)), make([]int, len(loads))
				for i := range users {
					w, f := worlds[i%replicas], formulas[i%replicas]
					d := Decide(w.table, pathRequest("/app"))
					d.Begin()
					new[d.Node.Number]++
					old[f.selectWorker(len(loads))]++
					sendBackgroundTraffic(w, f, 1) // background traffic continues during the burst
				}
				ours[wave], theirs[wave] = maxOverload(new, loads), maxOverload(old, loads)
				if ours[wave] > most {
					t.Errorf("loads %d, %d replicas, wave %d: %d", loads, replicas, wave, new)
				}
			}
			t.Logf("loads %d, %d replicas: largest / fair share %.2f, httpd %.2f", loads, replicas, ours, theirs)
		}
	}
}

// sendBackgroundTraffic sends requests that only the first two workers receive: existing sessions,
// and new sessions of the second application.
func sendBackgroundTraffic(w *fixture, f *httpdBalancer, requests int) {
	for i := range requests {
		other := pathRequest("/other")
		if i%3 > 0 {
			other = pathRequest("/app", fmt.Sprintf("JSESSIONID=8F.w%d", i%2))
		}
		d := Decide(w.table, other)
		d.Begin()
		(*f)[d.Node.Number].elected++
	}
}

// maxOverload returns the highest ratio of a worker's count to its fair share by load factor.
func maxOverload(counts, loads []int) (most float64) {
	users, load := 0, 0
	for i := range counts {
		users += counts[i]
		load += loads[i]
	}
	for i := range counts {
		most = max(most, float64(counts[i]*load)/float64(users*loads[i]))
	}
	return most
}

// httpdBalancer models how mod_proxy_cluster selects workers within one recalculation interval.
type httpdBalancer []*share

type share struct{ load, elected int }

func (f httpdBalancer) selectWorker(among int) (best int) {
	for i, s := range f[:among] {
		if s.elected*1000/s.load < f[best].elected*1000/f[best].load {
			best = i
		}
	}
	f[best].elected++
	return best
}

// With constantly changing load factors, each worker still receives its share, both overall and in
// each burst.
func TestSharesFollowChangingLoadFactors(t *testing.T) {
	w := newFixture()
	const nodes, waves, users = 4, 500, 50
	for i := range nodes {
		w.start(t, i, "localhost", 100, "/app")
	}
	total, want := make([]float64, nodes), make([]float64, nodes)
	for wave := range waves {
		loads, sum := make([]int, nodes), 0
		for i := range loads {
			loads[i] = 20*(i+1) + (wave*7+i*13)%20
			sum += loads[i]
			w.apply(t, statusCommand(fmt.Sprintf("w%d", i), loads[i]))
		}
		for range users {
			d := Decide(w.table, pathRequest("/app"))
			d.Begin()
			total[d.Node.Number]++
		}
		for i := range want {
			want[i] += float64(users*loads[i]) / float64(sum)
		}
	}
	for i := range total {
		if off := total[i]/want[i] - 1; off < -0.02 || off > 0.02 {
			t.Errorf("w%d: %.0f users, want %.0f", i, total[i], want[i])
		}
	}
}

// Sets of workers that share a cursor send each other back to their first worker.
func TestAlternatingSitesStarveNoWorker(t *testing.T) {
	const sites, rounds = 150, 4
	w := newFixture()
	for i := range 2 * sites {
		w.start(t, i, fmt.Sprintf("site%d.example", i/2), 100, "/")
	}
	for i := range sites * rounds {
		w.complete(requestFromText(t, fmt.Sprintf("http://site%d.example/", i%sites)), false)
	}
	wantEvenShares(t, w.table, rounds/2)
}

// Without use_alias, a request reaches both virtual hosts of each worker, whose hashes must not cancel out.
func TestTwoVirtualHostsAtOnePathStarveNoWorker(t *testing.T) {
	w, paths := newFixture(), []string{"/shop", "/api"}
	w.changeSettings(t, func(s *fsm.Settings) { s.UseAlias = "false" })
	for i := range 4 {
		route := w.start(t, i, "a.example", 100, paths[i/2])
		w.apply(t, appCommand(fsm.OpEnable, route, "b.example", paths[i/2]))
	}
	for i := range 8 {
		w.complete(pathRequest(paths[i%2]), false)
	}
	wantEvenShares(t, w.table, 2)
}

func wantEvenShares(t *testing.T, table *Table, want uint64) {
	t.Helper()
	for _, n := range table.Nodes() {
		if n.Elected() != want {
			t.Errorf("%s received %d requests, want %d", n.Route, n.Elected(), want)
		}
	}
}

func TestCursorCacheEvictsTheOldestKeyOfABucket(t *testing.T) {
	c := new(cursorCache)
	key := func(i int) uint64 { return uint64(1 + i*len(c)) }
	count := len(c[0].slots) + 1
	for i := range count {
		c.store(key(i), 99)
		c.store(key(i), cursor(i+1))
	}
	if got := c.load(key(0)); got != 0 {
		t.Errorf("the oldest key has the cursor %d", got)
	}
	for i := 1; i < count; i++ {
		if got := c.load(key(i)); got != cursor(i+1) {
			t.Errorf("key %d has the cursor %d", i, got)
		}
	}
}

func TestAlternatingVersionsStarveNoWorker(t *testing.T) {
	w := startRollout(t, 2)
	for range 20 {
		w.complete(pathRequest("/shop", "beta=1"), false)
		w.complete(pathRequest("/shop"), false)
	}
	if got := w.table.Node("w3").Elected(); got < 8 {
		t.Errorf("w3 received %d of the old version's 20 requests", got)
	}
}
