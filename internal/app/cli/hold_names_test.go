package cli

import (
	"testing"

	"github.com/quorate/quorate/internal/testutil/servertest"
)

func TestAllNamesCoversOneSite(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	stop := s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}, Alias: "shop.example,www.shop.example,localhost"})
	s.AddWorker(t, servertest.Worker{Name: "w2", Contexts: []string{"/"}, Alias: "blog.example,localhost"})
	held := func() (names []string) {
		for _, h := range s.Status(t).Workers.Holds {
			names = append(names, h.Alias)
		}
		return names
	}
	runAgainst(s, "hold --context / --all-names").want(t, 2)
	runAgainst(s, "hold w1 --context shop.example/ --all-names").want(t, 2)
	runAgainst(s, "hold --context typo.example/ --all-names").want(t, 1, "other host names are unknown")
	runAgainst(s, "hold --context shop.example/ --all-names --dry-run").want(t, 0, "www.shop.example/")
	wantText(t, held(), "[]")

	runAgainst(s, "hold --context shop.example/ --all-names").want(t, 0)
	wantText(t, held(), "[shop.example www.shop.example]")
	runAgainst(s, "release --context shop.example/").want(t, 0, "Still held or draining: www.shop.example/ on all workers.")
	runAgainst(s, "release w1 --wait").want(t, 0, "w1 is released and ready", "www.shop.example/ on all workers is still held")
	runAgainst(s, "release w2 --wait").want(t, 0, "accepts new sessions")

	runAgainst(s, "drain --context shop.example/ --all-names --idle 0s --then hold").want(t, 0)
	runAgainst(s, "hold --context blog.example/").want(t, 0)
	stop()
	runAgainst(s, "release --context shop.example/ --all-names").want(t, 0)
	wantText(t, held(), "[blog.example]")
}

func TestAllNamesRejectsATruncatedList(t *testing.T) {
	w := shopWorker("w1", "a.example")
	w.Contexts[0].More = 1
	runStubbed(t, []stubbedCommand{{"hold --context a.example/shop --all-names", stubs{listing(w)}, 1, "... too many host names to list\n  Omit ...\n"}})
}
