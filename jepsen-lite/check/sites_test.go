package check

import (
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestStoppedSiteMustReachNoWorker(t *testing.T) {
	servedBy := func(worker string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.StoppedSite, Who: "visitor", Via: "lb1", Worker: worker})
		}
	}
	for _, x := range []checkerCase{
		{"refused", "", servedBy(""), nil},
		{"forwarded", "w1 of another site received", servedBy("w1"), nil},
	} {
		x.run(t, checkSites)
	}
	expectOnEmptyRun(t, checkSites, LeftOut)
}

func TestRunningSiteMustBeServedByItsOwnVersion(t *testing.T) {
	servedBy := func(worker string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.RunningSite, Who: "visitor", Via: "lb1", Worker: worker, Want: "git-old git-new"})
		}
	}
	for _, x := range []checkerCase{
		{"served", "", servedBy("git-new"), nil},
		{"refused", "lb1 responded instead", servedBy(""), nil},
		{"forwarded to another site", "wiki-old responded instead", servedBy("wiki-old"), nil},
	} {
		x.run(t, checkSites)
	}
}

func TestMovingSiteMustReachNoOtherSite(t *testing.T) {
	servedBy := func(worker string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.MovingSite, Who: "visitor", Via: "lb1", Worker: worker, Want: "store1"})
		}
	}
	for _, x := range []checkerCase{
		{"served", "", servedBy("store1"), nil},
		{"refused", "", servedBy(""), nil},
		{"forwarded to another site", "intranet1 of another site received", servedBy("intranet1"), nil},
	} {
		x.run(t, checkSites)
	}
}

func TestRequestMustNotCrossBetweenDeclaredSites(t *testing.T) {
	servedBy := func(workers ...string) func(*runBuilder) {
		return func(s *runBuilder) {
			for _, w := range workers {
				s.add(history.Operation{Kind: history.DeclaredSite, Who: "visitor", Via: "lb1", Worker: w, Want: "kiosk1 mall1"})
			}
		}
	}
	for _, x := range []checkerCase{
		{"served or refused", "", servedBy("mall1", "", "kiosk1"), nil},
		{"forwarded to another site", "impostor1 of another site received", servedBy("impostor1"), nil},
	} {
		x.run(t, checkDeclaredSites)
	}
	expectOnEmptyRun(t, checkDeclaredSites, LeftOut)
}
