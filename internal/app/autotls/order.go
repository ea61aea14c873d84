package autotls

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/internal/base/syncutil"
)

const (
	orderPollInterval = 250 * time.Millisecond
	peerPollInterval  = 50 * time.Millisecond
	// maxPeerWait keeps a replica that is reachable but stuck from blocking renewals.
	maxPeerWait = 30 * time.Second
)

// obtain resumes or creates an order for the task's host, and stores the certificate.
func (t *task) obtain(ctx context.Context) error {
	account, err := t.accountOf(t.accountRecord)
	if err != nil {
		return err
	}
	order := acme.Order{Location: t.record.OrderURL}
	if order.Location != "" && t.keyring.Has(t.record.OrderKey) {
		order, err = t.client.GetOrder(ctx, account, order)
	} else {
		order, err = t.createOrder(ctx, account)
	}
	for err == nil && order.Status != acme.StatusValid {
		if err = t.advance(ctx, account, &order); err == nil && order.Status != acme.StatusValid {
			syncutil.Sleep(ctx, max(orderPollInterval, t.transport.remainingWait()))
			order, err = t.client.GetOrder(ctx, account, order)
		}
	}
	if err == nil {
		err = t.download(ctx, account, order)
	}
	if isPermanent(err) {
		t.record.ClearOrder()
	}
	return err
}

// isPermanent reports whether the CA has rejected a request in a way that a retry cannot change.
func isPermanent(err error) bool {
	problem, ok := errors.AsType[acme.Problem](err)
	return ok && problem.Status < 500 && problem.Status != http.StatusTooManyRequests &&
		problem.Type != acme.ProblemTypeRateLimited && problem.Type != acme.ProblemTypeBadNonce
}

func (t *task) createOrder(ctx context.Context, account acme.Account) (order acme.Order, err error) {
	r := &t.record
	r.ClearOrder()
	if r.OrderKey, err = t.keyring.generate(t.secretID, r.Host); err != nil {
		return order, err
	}
	event := ""
	if r.Chain != "" && !t.keyring.Has(r.Key) && r.Failures == 0 {
		event = "ordering again, because the private key cannot be decrypted"
		t.cfg.Log.Warn("ordering the certificate again", "host", r.Host, "reason", errUnknownSecret)
	}
	// This write also proves that the order can be stored, before it counts against a rate limit.
	if _, err := t.save(ctx, event); err != nil {
		return order, err
	}
	request := acme.Order{Identifiers: []acme.Identifier{dnsIdentifier(r.Host)}, Profile: t.settings.Profile}
	directory, err := t.directory(ctx)
	if err != nil {
		return order, err
	}
	if leaf := ParseLeaf(*r); leaf != nil && directory.RenewalInfo != "" && r.Directory == t.settings.Directory {
		request.Replaces, _ = acme.ARIUniqueIdentifier(leaf)
	}
	order, err = t.client.NewOrder(ctx, account, request)
	// The CA rejects the field if a lost order or another account has a claim to the certificate,
	// or if it no longer knows the certificate. CAs differ in the errors that they return for this.
	if request.Replaces != "" && (isPermanent(err) || problemType(err) == acme.ProblemTypeServerInternal) {
		request.Replaces = ""
		order, err = t.client.NewOrder(ctx, account, request)
	}
	if err != nil {
		return order, err
	}
	t.orders.Add(1)
	r.OrderURL = order.Location
	_, err = t.save(ctx, "order created")
	return order, err
}

// advance does what the status of the order requires.
func (t *task) advance(ctx context.Context, account acme.Account, order *acme.Order) (err error) {
	switch order.Status {
	case acme.StatusPending:
		for _, url := range order.Authorizations {
			if err := t.authorize(ctx, account, url); err != nil {
				return err
			}
		}
		return nil
	case acme.StatusReady:
		key, err := t.keyring.Decrypt(t.record.Host, t.record.OrderKey)
		if err != nil {
			t.record.ClearOrder()
			return err
		}
		csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{t.record.Host}}, key)
		if err == nil {
			*order, err = t.client.FinalizeOrder(ctx, account, *order, csr)
		}
		return err
	case acme.StatusProcessing:
		return nil
	}
	t.record.ClearOrder()
	if order.Error != nil {
		return *order.Error
	}
	return fmt.Errorf("the order has the status %q", order.Status)
}

// authorize publishes the response to a challenge on all replicas, and has the CA validate it.
func (t *task) authorize(ctx context.Context, account acme.Account, url string) error {
	authz, err := t.client.GetAuthorization(ctx, account, url)
	if err != nil || authz.Status == acme.StatusValid {
		return err
	}
	r, candidates := &t.record, t.usableChallenges(authz.Challenges)
	if len(candidates) == 0 {
		r.ClearOrder()
		return errors.New("no usable challenge type: check shared.acme.challenges, and that there is a traffic listener without TLS or one with tls.acme")
	}
	i := max(0, slices.IndexFunc(candidates, func(c acme.Challenge) bool { return c.Type == r.Challenge }))
	challenge := candidates[i]
	r.Challenge, r.KeyAuthorization = challenge.Type, challenge.KeyAuthorization
	index, err := t.save(ctx, "")
	if err != nil {
		return err
	}
	if challenge.Status == acme.StatusPending {
		t.awaitPeers(ctx, index)
		// If a previous leader has started the validation, the CA can reject a second request.
		if _, err = t.client.InitiateChallenge(ctx, account, challenge); err != nil && problemType(err) != acme.ProblemTypeMalformed {
			return err
		}
	}
	_, err = t.client.PollAuthorization(ctx, account, authz)
	if problem, ok := errors.AsType[acme.Problem](err); ok && problem.Resource != nil { // the validation has failed
		r.ClearOrder()
		r.Challenge = candidates[(i+1)%len(candidates)].Type
		return errors.New(challenge.Type + " validation failed: " + describeError(problem))
	}
	return err
}

// usableChallenges returns those of the offered challenges that may be used, in order of preference.
func (t *task) usableChallenges(offered []acme.Challenge) (usable []acme.Challenge) {
	types := t.settings.Challenges
	if len(types) == 0 {
		for _, p := range t.peers {
			types = append(types, p.Challenges...)
		}
		slices.Sort(types)
		types = slices.Compact(types)
	}
	for _, name := range types {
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

// download stores the certificate of a valid order.
func (t *task) download(ctx context.Context, account acme.Account, order acme.Order) error {
	chains, err := t.client.GetCertificateChain(ctx, account, order.Certificate)
	if err != nil {
		return err
	}
	r, chain, key, now := &t.record, string(chains[0].ChainPEM), t.record.OrderKey, time.Now()
	r.ClearOrder()
	cert, err := loadKeyPair(t.keyring, r.Host, chain, key)
	if err == nil && !now.Before(cert.Leaf.NotAfter) {
		err = errors.New("it has expired according to this replica's clock")
	}
	if err != nil {
		return fmt.Errorf("the CA issued an unusable certificate: %w", err)
	}
	r.Chain, r.Key, r.Directory = chain, key, t.settings.Directory
	r.ClearFailures()
	scheduleFirstRenewal(r, cert.Leaf, *cmp.Or(chains[0].RenewalInfo, new(acme.RenewalInfo)), now)
	if _, err := t.save(ctx, "certificate issued"); err != nil {
		return err
	}
	t.cfg.Log.Info("certificate issued", "host", r.Host, "not_after", cert.Leaf.NotAfter.UTC(), "renew_at", time.UnixMilli(r.RenewAt).UTC())
	return nil
}

// checkRenewalInfo updates the renewal time from the CA's renewal information (RFC 9773). Without
// that information, the previous time remains valid, so its absence is not a failure.
func (t *task) checkRenewalInfo(ctx context.Context) error {
	leaf := ParseLeaf(t.record)
	if leaf == nil {
		return errors.New("the stored certificate cannot be parsed")
	}
	info, err := t.client.GetRenewalInfo(ctx, leaf)
	if err != nil && !errors.Is(err, acme.ErrUnsupported) && ctx.Err() == nil {
		t.cfg.Log.Info("ACME renewal information unavailable", "host", t.record.Host, "error", describeError(err))
	}
	now := time.Now()
	applyRenewalInfo(&t.record, leaf, info, now)
	t.record.CheckAt = max(t.record.CheckAt, now.Add(t.transport.remainingWait()).UnixMilli())
	t.record.ClearFailures()
	_, err = t.save(ctx, "")
	return err
}
