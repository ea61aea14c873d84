package check

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// addMiss adds a request for a page that reaches a worker, and returns the response.
func (s *runBuilder) addMiss(user, page string) *history.Edition {
	o := s.addHit(user, page, nil)
	o.Edition = &history.Edition{Run: "w1", Path: o.What, User: user, Request: o.ID, Made: o.Began}
	return o.Edition
}

// addHit adds a request for a page that gets an earlier response.
func (s *runBuilder) addHit(user, page string, e *history.Edition) *history.Operation {
	return s.add(history.Operation{Kind: history.Page, Who: user, What: "/shop/" + page, Via: "lb1", ID: fmt.Sprint(len(s.history)), Edition: e})
}

func (s *runBuilder) addPurge(url string) *history.Operation {
	return s.add(history.Operation{Kind: history.Order, Who: "operator", What: "purge " + url, Via: "lb2"})
}

// addPurgedHit adds the operations that a verdict needs, and returns the page's new response.
func (s *runBuilder) addPurgedHit() *history.Edition {
	s.addHit("bob", history.PublicPage, s.addMiss("alice", history.PublicPage))
	s.addPurge("www.example/shop")
	return s.addMiss("alice", history.PublicPage)
}

func TestCachedPageReachesOnlyItsUsers(t *testing.T) {
	const wrong = "the response that was made for"
	for _, c := range []struct{ first, second, page, finding string }{
		{"alice", "bob", history.PublicPage, ""},
		{history.Anonymous, "bob", history.PublicPage, wrong},
		{history.Anonymous, history.Anonymous, history.PersonalPage, ""},
		{"alice", "bob", history.PersonalPage, wrong},
		{"alice", history.Anonymous, history.PlainPage, wrong},
		{history.Anonymous, history.Anonymous, history.CookiePage, wrong},
	} {
		checkerCase{c.page + " of " + c.first + " for " + c.second, c.finding, func(s *runBuilder) {
			s.addPurgedHit()
			s.addHit(c.second, c.page, s.addMiss(c.first, c.page))
		}, nil}.run(t, checkCache)
	}
	checkerCase{"the response to a request whose session was removed", "", func(s *runBuilder) {
		s.addPurgedHit()
		s.addMiss("alice", history.PersonalPage).User = history.Anonymous
	}, nil}.run(t, checkCache)
	checkerCase{"another page", wrong, func(s *runBuilder) {
		s.addHit("alice", history.PersonalPage, s.addPurgedHit())
	}, nil}.run(t, checkCache)
}

func TestSuccessfulPurgeEndsEarlierResponses(t *testing.T) {
	const outdated = "from before the successful"
	for _, c := range []struct {
		name, finding string
		purge         func(*runBuilder)
	}{
		{"with a host", outdated, func(s *runBuilder) { s.addPurge("www.example/shop") }},
		{"within a segment", outdated, func(s *runBuilder) { s.addPurge("/shop/p") }},
		{"before a purge of another path", outdated, func(s *runBuilder) {
			s.addPurge("/shop")
			s.addPurge("/api")
		}},
		{"of another path", "", func(s *runBuilder) { s.addPurge("/api") }},
		{"unconfirmed", "", func(s *runBuilder) { s.addPurge("/shop").Outcome = history.Refused }},
		{"still running", "", func(s *runBuilder) {
			o := s.addPurge("/shop")
			o.Ended = o.Ended.Add(200 * step)
		}},
	} {
		checkerCase{c.name, c.finding, func(s *runBuilder) {
			e := s.addPurgedHit()
			c.purge(s)
			s.addHit("bob", history.PublicPage, e)
		}, nil}.run(t, checkCache)
	}
}

func TestCacheCheckNeedsHitsAndPurges(t *testing.T) {
	for name, build := range map[string]func(*runBuilder){
		"no response": func(s *runBuilder) { s.addHit("alice", history.PublicPage, nil) },
		"no hit": func(s *runBuilder) {
			s.addMiss("alice", history.PublicPage)
			s.addPurge("/shop")
			s.addMiss("alice", history.PublicPage)
		},
		"a purge of an empty cache": func(s *runBuilder) {
			s.addPurge("/shop")
			s.addHit("bob", history.PublicPage, s.addMiss("alice", history.PublicPage))
		},
	} {
		s := newRunBuilder()
		build(s)
		v := checkCache(analyze(s.finish(t)))
		if v.Result != Inconclusive {
			t.Errorf("%s: %s after %s", name, v.Result, v.Looked)
		}
	}
	expectOnEmptyRun(t, checkCache, LeftOut)
}
