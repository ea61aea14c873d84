package autotls

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/internal/syncutil"
)

const (
	peerPollInterval = 50 * time.Millisecond
	// maxPeerWait keeps a replica that is reachable but stuck from blocking renewals.
	maxPeerWait = 30 * time.Second
)

// authorize publishes the response to a challenge on all replicas or in DNS, and has the CA validate it.
// After a failed validation, the next order uses the next challenge type.
func (t *task) authorize(ctx context.Context, account acme.Account, url string) error {
	authz, err := t.client.GetAuthorization(ctx, account, url)
	if err != nil || authz.Status == acme.StatusValid {
		return err
	}
	r, candidates := &t.record, t.usableChallenges(authz.Challenges)
	if len(candidates) == 0 {
		r.ClearOrder()
		if slices.Equal(t.challengeTypes(), []string{acmerecord.DNS01}) {
			return errors.New("the CA does not offer the challenge dns-01 for this name")
		}
		return errors.New("no usable challenge type: check shared.acme.challenges, and that there is a traffic listener without TLS or one with tls.acme")
	}
	i := max(0, slices.IndexFunc(candidates, func(c acme.Challenge) bool { return c.Type == r.Challenge }))
	challenge := candidates[i]
	r.Challenge = challenge.Type
	r.KeyAuthorization = challenge.KeyAuthorization
	if err := t.save(""); err != nil {
		return err
	}
	if authz.Status == acme.StatusPending && challenge.Status == acme.StatusPending {
		if challenge.Type != acmerecord.DNS01 {
			t.awaitPeers(ctx, t.lastIndex)
		} else if err := t.publishTXT(ctx); err != nil {
			// The host's zone may be one that acme.dns cannot change, so that the CA never gets to
			// report a failure. DNS may also only be slow, so it gets a second attempt.
			if t.resumed && len(candidates) > 1 {
				r.Challenge = candidates[(i+1)%len(candidates)].Type
				r.KeyAuthorization = ""
			}
			return err
		}
		// If a previous leader has started the validation, the CA can reject a second request.
		if _, err = t.client.InitiateChallenge(ctx, account, challenge); err != nil && problemType(err) != acme.ProblemTypeMalformed {
			return err
		}
	}
	t.markPublished()
	if err = t.awaitValidation(ctx, account, url, challenge); errors.As(err, new(validationError)) {
		r.ClearOrder()
		// Once the validation has failed, some CAs list only the challenge that they have tried.
		types := t.challengeTypes()
		r.Challenge = types[(slices.Index(types, challenge.Type)+1)%len(types)]
	}
	return err
}

// awaitValidation polls an authorization until the challenge has succeeded or failed.
//
// A CA can report an error and leave the challenge open, to retry automatically or on request (RFC
// 8555, section 8.2). Such an error counts as a failure if it persists.
func (t *task) awaitValidation(ctx context.Context, account acme.Account, url string, challenge acme.Challenge) error {
	var failingSince time.Time
	for polls := 0; t.awaitPoll(ctx, polls); polls++ {
		authz, err := t.client.GetAuthorization(ctx, account, url)
		if err != nil && ctx.Err() != nil {
			break
		} else if err != nil || authz.Status == acme.StatusValid {
			return err
		}
		if i := slices.IndexFunc(authz.Challenges, func(c acme.Challenge) bool { return c.Type == challenge.Type }); i >= 0 {
			challenge = authz.Challenges[i]
		}
		if challenge.Error != nil && failingSince.IsZero() {
			failingSince = time.Now()
		}
		switch isOpen := authz.Status == acme.StatusPending && challenge.Status != acme.StatusInvalid; {
		case challenge.Error != nil && (!isOpen || time.Since(failingSince) >= t.timing.challengeError):
			return validationError{challenge.Type, describeError(*challenge.Error)}
		case !isOpen:
			return validationError{challenge.Type, "the authorization is " + authz.Status + ", and the challenge is " + challenge.Status}
		}
	}
	switch {
	case challenge.Error != nil:
		return validationError{challenge.Type, describeError(*challenge.Error)}
	case !t.resumed: // the CA may only be slow, so it gets a second attempt's time
		return errors.New("the CA has not completed the " + challenge.Type + " validation yet")
	}
	return validationError{challenge.Type, "the CA has reported no result, and the challenge is still " + challenge.Status}
}

// challengeTypes returns the types that may be used, in order of preference.
// Unless the operator lists DNS-01, only wildcards use it, so that configuring it changes nothing for other hosts.
func (t *task) challengeTypes() []string {
	if strings.HasPrefix(t.record.Host, "*.") {
		return []string{acmerecord.DNS01}
	}
	if len(t.settings.Challenges) > 0 {
		return t.settings.Challenges
	}
	var types []string
	for _, p := range t.peers {
		types = append(types, p.Challenges...)
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// usableChallenges returns those of the offered challenges that may be used, in order of preference.
func (t *task) usableChallenges(offered []acme.Challenge) (usable []acme.Challenge) {
	for _, name := range t.challengeTypes() {
		if i := slices.IndexFunc(offered, func(c acme.Challenge) bool { return c.Type == name }); i >= 0 {
			usable = append(usable, offered[i])
		}
	}
	return usable
}

// awaitPeers waits until every reachable replica that serves traffic has applied the entry at index.
func (t *task) awaitPeers(ctx context.Context, index uint64) {
	for deadline := time.Now().Add(maxPeerWait); ; {
		peers := t.cfg.Peers(ctx, true)
		i := slices.IndexFunc(peers, func(p Peer) bool { return len(p.Challenges) > 0 && p.AppliedIndex < index })
		if i < 0 || syncutil.Sleep(ctx, peerPollInterval) != nil {
			return
		}
		if time.Now().After(deadline) {
			t.cfg.Log.Warn("starting the ACME validation although a replica lags", "host", t.record.Host, "replica", peers[i].Name)
			return
		}
	}
}
