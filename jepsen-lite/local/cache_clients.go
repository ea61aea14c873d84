package local

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

const (
	// pageClientCount exceeds 1, so that requests overlap, and one that waits does not stop the others.
	pageClientCount = 3
	pageInterval    = 50 * time.Millisecond
	purgeInterval   = 500 * time.Millisecond
)

// cachedPages lists a page twice if it is to get more requests.
var cachedPages = []string{history.PublicPage, history.PublicPage, history.PersonalPage, history.PersonalPage, history.PlainPage, history.CookiePage}

// A pageUser is a user of the cached pages. recognizeUser returns its name.
type pageUser struct {
	name     string
	cookie   string // the Cookie header, if any
	hasLogin bool
}

// pageUsers returns several users of each class that the cache distinguishes.
func pageUsers(workers []feature.Worker) []pageUser {
	first := "alice." + workers[0].Name
	last := "bob." + workers[len(workers)-1].Name
	return []pageUser{
		{name: history.Anonymous},
		{name: history.Anonymous, cookie: "_ga=1"}, // the rule ignores this cookie
		{name: first, cookie: sessionCookie + "=" + first},
		{name: last, cookie: sessionCookie + "=" + last},
		{name: "carol", cookie: cartCookie + "=carol"},
		{name: "dave", cookie: "_ga=2; " + cartCookie + "=dave"},
		{name: "erin", hasLogin: true},
	}
}

// runPageClient requests the cached pages as random users through random replicas, until the workload stops.
func (l *localRunner) runPageClient(ctx context.Context, client int) {
	rng := rand.New(rand.NewPCG(l.Seed, uint64(2400+client)))
	shop, _ := l.features.Workers(l.Workers)
	users := pageUsers(shop)
	for n := 0; l.workload.Pause(pageInterval); n++ {
		user := users[rng.IntN(len(users))]
		r := l.replicas[rng.IntN(len(l.replicas))]
		o := history.Operation{
			Kind: history.Page,
			Who:  user.name,
			What: feature.CachedPath + "/" + cachedPages[rng.IntN(len(cachedPages))],
			Via:  r.Name,
			ID:   fmt.Sprintf("page-%d-%d", client, n),
		}
		o.Began = time.Now()
		err := requestPage(ctx, &o, r.Traffic, user)
		o.Ended = time.Now()
		if err != nil {
			o.Outcome = history.Unknown
			o.Note = err.Error()
		}
		l.record.Add(o)
	}
}

// requestPage performs a history.Page operation. It sets the outcome if the response is complete.
func requestPage(ctx context.Context, o *history.Operation, address string, user pageUser) error {
	ctx, cancel := context.WithTimeout(ctx, visitorPatience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+o.What, nil)
	if err != nil {
		return err
	}
	request.Host = feature.Host
	request.Header.Set(pageIDHeader, o.ID)
	if user.cookie != "" {
		request.Header.Set("Cookie", user.cookie)
	}
	if user.hasLogin {
		request.SetBasicAuth(user.name, "password")
	}
	response, err := oneTimeClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	o.Status = response.StatusCode
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if o.Status != http.StatusOK {
		o.Outcome = history.Refused
		return nil
	}
	var edition history.Edition
	err = json.Unmarshal(body, &edition)
	if err != nil {
		return err
	}
	o.Outcome = history.OK
	o.Edition = &edition
	return nil
}

// runPurges purges some or all of the cached pages, until the workload stops. It pauses with the operator.
func (l *localRunner) runPurges(ctx context.Context) {
	rng := rand.New(rand.NewPCG(l.Seed, 2399))
	for l.workload.Pause(purgeInterval) {
		l.purgeCache(ctx, rng)
	}
}

// purgeCache purges a random prefix of the cached pages.
func (l *localRunner) purgeCache(ctx context.Context, rng *rand.Rand) {
	prefixes := []string{
		feature.Host + feature.Shop,
		feature.Host + feature.CachedPath + "/" + history.PublicPage,
		feature.CachedPath + "/p", // for all hosts, and within a segment
	}
	prefix := prefixes[rng.IntN(len(prefixes))]
	l.operator.purging.Lock()
	l.sendOrder(ctx, rng, order{"purge " + prefix, api.PurgeCache.Request(api.PurgeRequest{URLPrefix: prefix})})
	l.operator.purging.Unlock()
}
