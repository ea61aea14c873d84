package config

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// The index finds a worker that shares an application exactly if a scan does.
func TestBackendIndexMatchesScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	names := func(prefix string, n int) (list []string) {
		for range n {
			list = append(list, fmt.Sprint(prefix, random.IntN(12)))
		}
		return list
	}
	for range 100 {
		index, all := backendIndex{}, []*Worker(nil)
		for range 20 {
			w := &Worker{URL: fmt.Sprint("http://backend", random.IntN(2)), Contexts: names("/app", 1+random.IntN(2)), Hosts: names("site", random.IntN(3))}
			if got, want := index.findShared(w), slices.ContainsFunc(all, w.Shares); (got != nil) != want || (want && !w.Shares(got)) {
				t.Fatalf("findShared(%v) = %v, but a scan of %v returns %t", w, got, all, want)
			}
			index.add(w)
			all = append(all, w)
		}
	}
}
