package bystander

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// An activity is a kind of ordinary request.
type activity struct {
	name        string
	protocol    Protocol // unless the site serves gRPC
	bodyBytes   int
	script      string // HOLD stands for a gate
	hasDeadline bool   // as a gRPC call
}

var (
	heldActivities = []activity{
		{name: "held page", protocol: HTTP1, script: "read;HOLD;echo"},
		{name: "held form", protocol: HTTP2, bodyBytes: 200, script: "read;HOLD;echo", hasDeadline: true},
		{name: "held download", protocol: HTTP1, script: "read;write 1;flush;HOLD;echo"},
	}
	quickActivities = []activity{
		{name: "page", protocol: HTTP2},
		{name: "form", protocol: HTTP1, bodyBytes: 12_000, hasDeadline: true},
	}
)

// A user is a bystander who repeats one activity.
type user struct {
	client
	activity activity
	sent     int
}

// nextRequest returns a request whose body, if it has one, differs from all others.
func (u *user) nextRequest() request {
	u.sent++
	q := request{script: u.activity.script}
	if u.activity.bodyBytes > 0 {
		label := fmt.Sprintf("%s/%d", u.tag, u.sent)
		q.body = label + strings.Repeat("-", u.activity.bodyBytes) + label
	}
	if u.protocol == GRPC && u.activity.hasDeadline {
		q.header = http.Header{"Grpc-Timeout": {"5M"}}
	}
	return q
}

// A site is a proxy's address and its users.
type site struct {
	t                     testing.TB
	address               string
	gates                 *gateServer
	stallTimeout          time.Duration
	heldUsers, quickUsers []*user
}

func newSite(t testing.TB, address string, toWorkers Protocol) *site {
	s := &site{t: t, address: address, gates: startGateServer(t), stallTimeout: e2ekit.Scale(stallTimeout)}
	count := 0
	newUsers := func(activities []activity) (users []*user) {
		for _, worker := range Workers {
			for _, a := range activities {
				count++
				u := &user{activity: a, address: address, protocol: a.protocol, tag: fmt.Sprintf("tag-%02d", count), worker: worker}
				if toWorkers == GRPC {
					u.protocol = GRPC
				}
				t.Cleanup(u.disconnect)
				users = append(users, u)
			}
		}
		return users
	}
	s.heldUsers = newUsers(heldActivities)
	s.quickUsers = newUsers(quickActivities)
	return s
}

// awaitService waits until all users are served by their own workers.
func (s *site) awaitService() {
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	for _, u := range slices.Concat(s.heldUsers, s.quickUsers) {
		u.disconnect()
		e2ekit.WaitFor(s.t, e2ekit.Timeout, "a response from "+u.worker, func() error {
			got := u.fetch(ctx, request{})
			if v := checkResponse(&u.client, request{}, got); v != nil {
				return errors.New(v.detail)
			}
			return nil
		})
	}
}
