package autotls

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/internal/syncutil"
)

const (
	minPollInterval = 250 * time.Millisecond
	maxPollInterval = 4 * time.Second
	// maxOrderOutage is how long a host can fail before an order that cannot be read is given up.
	maxOrderOutage = 24 * time.Hour
)

// obtain resumes or creates an order for the task's host, and stores the certificate.
func (t *task) obtain(ctx context.Context) error {
	account, err := t.accountOf(t.state.ACMERecord(""))
	if err != nil {
		return err
	}
	order, err := t.openOrder(ctx, account)
	if err == nil {
		err = t.complete(ctx, account, order)
	}
	if isPermanent(err) {
		t.record.ClearOrder()
	}
	return err
}

// openOrder returns the pending order, or a new one if the CA has lost that or it has expired.
func (t *task) openOrder(ctx context.Context, account acme.Account) (acme.Order, error) {
	if r := &t.record; r.OrderURL != "" && t.keyring.Has(r.OrderKey) {
		order, err := t.client.GetOrder(ctx, account, acme.Order{Location: r.OrderURL})
		keepsFailing := err != nil && r.Failures > 0 && time.Since(time.UnixMilli(r.FailingSince)) > maxOrderOutage
		lost := isPermanent(err) || keepsFailing
		canExpire := err == nil && order.Status != acme.StatusValid && !order.Expires.IsZero()
		expired := canExpire && time.Now().After(order.Expires)
		t.resumed = !lost && !expired
		if t.resumed {
			return order, err
		}
	}
	return t.createOrder(ctx, account)
}

// complete advances an order until its certificate is stored. If the time is up, the order stays in
// the record for the next attempt.
func (t *task) complete(ctx context.Context, account acme.Account, order acme.Order) error {
	for polls := 0; order.Status != acme.StatusValid; polls++ {
		if err := t.advance(ctx, account, &order); err != nil {
			return err
		}
		if order.Status == acme.StatusValid || order.Status == acme.StatusInvalid {
			continue
		}
		var err error
		if t.awaitPoll(ctx, polls) {
			order, err = t.client.GetOrder(ctx, account, order)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the CA has not completed the order yet, and its status is %q", order.Status)
		} else if err != nil {
			return err
		}
	}
	return t.download(ctx, account, order)
}

// awaitPoll waits before a poll that follows the given number of others, and at least for the CA's
// Retry-After. It returns false if the attempt's time is up.
func (t *task) awaitPoll(ctx context.Context, polls int) bool {
	interval := min(minPollInterval<<min(polls/2, 8), maxPollInterval)
	return syncutil.Sleep(ctx, max(interval, t.transport.remainingWait())) == nil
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
	if err := t.save(event); err != nil {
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
	return order, t.save("order created")
}

// advance does what the status of the order requires.
func (t *task) advance(ctx context.Context, account acme.Account, order *acme.Order) error {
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
		if err != nil {
			return err
		}
		body, err := t.post(ctx, account, order.Finalize, map[string]string{"csr": base64.RawURLEncoding.EncodeToString(csr)})
		if problemType(err) == acme.ProblemTypeOrderNotReady { // a previous leader has finalized it
			return nil
		} else if err != nil {
			return err
		}
		return json.Unmarshal(body, order)
	case acme.StatusProcessing:
		return nil
	}
	// A validation that failed between two attempts has its error in the authorization.
	if t.resumed && len(order.Authorizations) > 0 {
		if err := t.authorize(ctx, account, order.Authorizations[0]); errors.As(err, new(validationError)) || errors.As(err, new(logError)) {
			return err
		}
	}
	t.record.ClearOrder()
	if order.Error != nil {
		return *order.Error
	}
	return fmt.Errorf("the order has the status %q", order.Status)
}

// download stores the certificate of a valid order.
func (t *task) download(ctx context.Context, account acme.Account, order acme.Order) error {
	body, err := t.post(ctx, account, order.Certificate, nil)
	if err != nil {
		return err
	}
	r := &t.record
	chain := string(body)
	key := r.OrderKey
	now := time.Now()
	r.ClearOrder()
	cert, err := loadKeyPair(t.keyring, r.Host, chain, key)
	if err == nil && !now.Before(cert.Leaf.NotAfter) {
		err = errors.New("it has expired according to this replica's clock")
	}
	if err != nil {
		return fmt.Errorf("the CA issued an unusable certificate: %w", err)
	}
	r.Chain = chain
	r.Key = key
	r.Directory = t.settings.Directory
	r.ClearFailures()
	scheduleFirstRenewal(r, cert.Leaf, now)
	if err := t.save("certificate issued"); err != nil {
		return err
	}
	t.accountLostAt.Store(0)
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
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	info, err := t.client.GetRenewalInfo(ctx, leaf)
	if err != nil && !errors.Is(err, acme.ErrUnsupported) && t.lifetime.Err() == nil {
		t.cfg.Log.Info("ACME renewal information unavailable", "host", t.record.Host, "error", describeError(err))
	}
	if err != nil && t.transport.remainingWait() > 0 {
		info.RetryAfter = &t.transport.retryAfter
	}
	applyRenewalInfo(&t.record, leaf, info, time.Now())
	t.record.ClearFailures()
	return t.save("")
}
