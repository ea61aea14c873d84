package autotls

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// DefaultDirectory is the directory of Let's Encrypt.
const DefaultDirectory = "https://acme-v02.api.letsencrypt.org/directory"

const (
	attemptTimeout = 3 * time.Minute // an order that takes longer is resumed after the backoff
	maxErrorLength = 600
)

// errOutdated means that another writer, such as a change of the settings, was faster.
var errOutdated = errors.New("the record has changed")

// A logError is a failure to write the Raft log.
type logError struct{ error }

func (e logError) Unwrap() error { return e.error }

// A task is one attempt to advance one record.
type task struct {
	*round
	record        fsm.ACMERecord
	accountRecord fsm.ACMERecord // for the task of a host

	client    *acme.Client
	transport *caTransport
}

func (r *round) newTask(record fsm.ACMERecord) *task { return &task{round: r, record: record} }

// save stores the record and returns the index of the entry. The event, if any, is added to the
// history.
func (t *task) save(ctx context.Context, event string) (uint64, error) {
	result, index, err := t.cfg.Propose(ctx, t.record.WriteCommand(event))
	if err == nil && result.Code != fsm.OK {
		err = fmt.Errorf("%w: %s", errOutdated, result.Mess)
	}
	if err != nil {
		return 0, logError{err}
	}
	t.record.Revision++
	return index, nil
}

// run calls step with a client for the CA. If step fails, run stores the error and the backoff.
func (t *task) run(ctx context.Context, step func(context.Context) error) error {
	roots, err := t.cfg.RootCAs()
	t.transport = newCATransport(roots)
	defer t.transport.base.CloseIdleConnections()
	t.client = &acme.Client{Directory: cmp.Or(t.settings.Directory, DefaultDirectory), HTTPClient: t.transport.client(), UserAgent: t.cfg.UserAgent}
	if err == nil {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		err = step(attempt)
	}
	if err == nil || ctx.Err() != nil || errors.As(err, new(logError)) {
		return err
	}
	return t.recordFailure(ctx, err)
}

func (t *task) recordFailure(ctx context.Context, cause error) error {
	r, now := &t.record, time.Now()
	r.Failures++
	r.FailingSince = cmp.Or(r.FailingSince, now.UnixMilli())
	wait := max(backoff(r.Failures), t.transport.remainingWait())
	if problemType(cause) == "" && t.transport.refusal != nil { // the response has no problem document to quote
		cause = &url.Error{Err: t.transport.refusal}
	}
	r.RetryAt, r.Error = now.Add(wait).UnixMilli(), describeError(cause)
	if _, err := t.save(ctx, "attempt failed"); err != nil {
		return err
	}
	t.cfg.Log.Warn("ACME attempt failed", "host", cmp.Or(r.Host, "(account)"), "error", r.Error, "failures", r.Failures, "retry_in", wait.Round(time.Second))
	if r.Host == "" || problemType(cause) != acme.ProblemTypeAccountDoesNotExist {
		return nil
	}
	account := t.newTask(t.accountRecord)
	account.record.AccountURL = ""
	_, err := account.save(ctx, "unknown to the CA")
	return err
}

// directory returns the CA's directory. If the server is working but responds with something else,
// the error points to the setting.
func (t *task) directory(ctx context.Context) (acme.Directory, error) {
	directory, err := t.client.GetDirectory(ctx)
	if err != nil && t.transport.refusal == nil && !errors.As(err, new(*url.Error)) {
		err = fmt.Errorf("%s returned no ACME directory, so check shared.acme.directory: %s", t.client.Directory, describeError(err))
	}
	return directory, err
}

// problemType returns the type of the CA's error response, or "" for any other error.
func problemType(err error) string {
	problem, _ := errors.AsType[acme.Problem](err)
	return problem.Type
}

// describeError returns one line of bounded length. The CA controls much of the text.
func describeError(err error) string {
	text := err.Error()
	if problem, ok := errors.AsType[acme.Problem](err); ok {
		text = strings.TrimPrefix(problem.Type, acme.ProblemTypeNamespace) + ": " + problem.Detail
		for _, sub := range problem.Subproblems {
			text += "; " + sub.Detail
		}
	} else if failed, ok := errors.AsType[*url.Error](err); ok {
		text = "request to the CA failed: " + failed.Err.Error()
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			text += " (set acme.ca_file)"
		}
	}
	if text = textfmt.Plain(strings.Join(strings.Fields(text), " ")); len(text) > maxErrorLength {
		text = strings.ToValidUTF8(text[:maxErrorLength], "") + "…"
	}
	return text
}

// register creates the account or updates its contact address. The key is stored first, and the CA
// returns the existing account for a known key, so an interrupted attempt creates no second account.
func (t *task) register(ctx context.Context) (err error) {
	r := &t.record
	if _, unusable := t.keyring.Decrypt("", r.Key); unusable != nil {
		key, err := t.keyring.generate(t.secretID, "")
		if err != nil {
			return err
		}
		if r.Key != "" {
			t.cfg.Log.Warn("registering a new ACME account", "reason", unusable)
		}
		r.Key, r.AccountURL = key, ""
		if _, err := t.save(ctx, ""); err != nil {
			return err
		}
	}
	account, err := t.accountOf(*r)
	if err != nil {
		return err
	}
	if t.settings.Email != "" {
		account.Contact = []string{"mailto:" + t.settings.Email}
	}
	event := "" // none if this only verifies the account after a failure
	if r.AccountURL != "" {
		if r.Email != t.settings.Email {
			event = "contact address changed"
		}
		if _, err = t.client.UpdateAccount(ctx, account); problemType(err) == acme.ProblemTypeAccountDoesNotExist {
			r.AccountURL = ""
		}
	} else {
		event = "registered"
		r.AccountURL, err = t.createAccount(ctx, account)
	}
	if err != nil {
		return err
	}
	r.Email = t.settings.Email
	r.ClearFailures()
	_, err = t.save(ctx, event)
	return err
}

func (t *task) createAccount(ctx context.Context, account acme.Account) (location string, err error) {
	directory, err := t.directory(ctx)
	if err != nil {
		return "", err
	}
	if t.settings.EABKeyID != "" {
		key, err := t.cfg.EABKey()
		if err != nil {
			return "", err
		}
		if err := account.SetExternalAccountBinding(ctx, t.client, acme.EAB{KeyID: t.settings.EABKeyID, MACKey: key}); err != nil {
			return "", err
		}
	} else if directory.Meta != nil && directory.Meta.ExternalAccountRequired {
		return "", errors.New("the CA requires external account binding: set shared.acme.eab_key_id and acme.eab_key_file")
	}
	account.TermsOfServiceAgreed = t.settings.AcceptTerms
	if account, err = t.client.NewAccount(ctx, account); err == nil && account.Location == "" {
		err = errors.New("the CA returned no account URL")
	}
	return account.Location, err
}

func (t *task) accountOf(r fsm.ACMERecord) (acme.Account, error) {
	key, err := t.keyring.Decrypt("", r.Key)
	return acme.Account{Location: r.AccountURL, PrivateKey: key}, err
}
