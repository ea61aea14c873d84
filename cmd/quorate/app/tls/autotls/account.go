package autotls

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/fsm"
)

// minAccountAge keeps a CA that rejects every account from causing a stream of registrations. It
// does not apply to an account that has obtained a certificate.
const minAccountAge = time.Hour

// updateAccount registers the account, and brings its key and contact address up to date.
func (t *task) updateAccount(ctx context.Context) error {
	r := &t.record
	if err := t.register(ctx); err != nil {
		return err
	}
	var keyErr, contactErr error
	if r.RenewAt != 0 {
		if keyErr = t.changeAccountKey(ctx); errors.As(keyErr, new(logError)) || r.AccountURL == "" {
			return keyErr
		}
	}
	if r.Email != t.settings.Email {
		contactErr = t.changeContact(ctx)
	}
	if err := cmp.Or(keyErr, contactErr); err != nil || r.Failures == 0 {
		return err
	}
	r.ClearFailures()
	return t.save("")
}

// register creates the account unless it exists. The key is stored first, and the CA returns the
// existing account for a known key, so an interrupted attempt creates no second account.
func (t *task) register(ctx context.Context) (err error) {
	r := &t.record
	if _, unusable := t.keyring.Decrypt("", r.Key); unusable != nil {
		r.AccountURL = ""
		key, err := t.keyring.generate(t.secretID, "")
		if err != nil {
			return err
		}
		if r.Key != "" {
			t.cfg.Log.Warn("registering a new ACME account", "reason", unusable)
		}
		discardAccount(r)
		r.Key = key
		if err := t.save(""); err != nil {
			return err
		}
	}
	if r.AccountURL != "" {
		return nil
	}
	email := t.settings.Email
	location, err := t.createAccount(ctx, email)
	if kind := problemType(err); email != "" && (kind == acme.ProblemTypeInvalidContact || kind == acme.ProblemTypeUnsupportedContact) {
		// Most CAs need no address. If this one does not, changeContact reports the rejection.
		if anonymous, retryErr := t.createAccount(ctx, ""); retryErr == nil {
			location = anonymous
			email = ""
			err = nil
		}
	}
	if problemType(err) == acme.ProblemTypeUnauthorized { // the key can be that of a deactivated account
		discardAccount(r)
	}
	if err != nil {
		return err
	}
	r.AccountURL, r.Email = location, email
	r.ClearFailures()
	return t.save("registered")
}

func (t *task) createAccount(ctx context.Context, email string) (location string, err error) {
	account, err := t.accountOf(t.record)
	if err != nil {
		return "", err
	}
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
	account.Contact = contactList(email)
	account.TermsOfServiceAgreed = t.settings.AcceptTerms
	if account, err = t.client.NewAccount(ctx, account); err == nil && account.Location == "" {
		err = errors.New("the CA returned no account URL")
	}
	return account.Location, err
}

// contactList never returns nil, because only an empty list removes the address from an account.
func contactList(email string) []string {
	if email == "" {
		return []string{}
	}
	return []string{"mailto:" + email}
}

func (t *task) changeContact(ctx context.Context) error {
	account, err := t.accountOf(t.record)
	if err == nil {
		_, err = t.post(ctx, account, account.Location, map[string]any{"contact": contactList(t.settings.Email)})
	}
	if err != nil {
		return stepError{"changing the contact address failed", err}
	}
	t.record.Email = t.settings.Email
	return t.save("contact address changed")
}

// changeAccountKey replaces the account's key (RFC 8555, section 7.3.5). The new key is stored
// first, because the old one is useless as soon as the CA has processed the request.
func (t *task) changeAccountKey(ctx context.Context) error {
	const failed = "replacing the account key failed"
	r := &t.record
	account, err := t.accountOf(*r)
	if err != nil {
		return err
	}
	next := account
	if next.PrivateKey, err = t.keyring.Decrypt("", r.OrderKey); err != nil {
		if r.OrderKey, err = t.keyring.generate(t.secretID, ""); err != nil {
			return stepError{failed, err}
		}
		if err := t.save(""); err != nil {
			return err
		}
		if next.PrivateKey, err = t.keyring.Decrypt("", r.OrderKey); err != nil {
			return err
		}
	}
	directory, err := t.directory(ctx)
	if err == nil && directory.KeyChange == "" {
		err = acme.Problem{Status: http.StatusNotImplemented, Detail: "the CA does not support key changes"}
	} else if err == nil {
		_, err = t.client.AccountKeyRollover(ctx, account, next.PrivateKey)
	}
	// A new account has a new key too, but the credentials of an external account may be single-use.
	if problem, _ := errors.AsType[acme.Problem](err); problem.Status == http.StatusNotImplemented && t.settings.EABKeyID == "" {
		if _, err = t.post(ctx, account, account.Location, map[string]any{"status": acme.StatusDeactivated}); err == nil {
			discardAccount(r)
			r.ClearFailures()
			return t.save("deactivated, because the CA cannot change its key")
		}
	}
	if err != nil {
		switch probe := t.probeAccount(ctx, next); {
		case probe == nil: // an interrupted attempt has changed the key
		case isPermanent(probe):
			return stepError{failed, err}
		default: // the new key may be the valid one, so a rejection of the old key proves nothing
			return stepError{failed, probe}
		}
	}
	r.Key = r.OrderKey
	r.OrderKey = ""
	r.RenewAt = 0
	if err := t.save("key replaced"); err != nil {
		return err
	}
	t.cfg.Log.Info("ACME account key replaced")
	return nil
}

// probeAccount returns nil if the CA accepts requests from the account.
func (t *task) probeAccount(ctx context.Context, account acme.Account) error {
	body, err := t.post(ctx, account, account.Location, nil)
	if problemType(err) == acme.ProblemTypeMalformed { // CAs accept a POST-as-GET, an empty update, or both
		body, err = t.post(ctx, account, account.Location, struct{}{})
	}
	if json.Unmarshal(body, &account); account.Status == acme.StatusDeactivated || account.Status == acme.StatusRevoked {
		return acme.Problem{Type: acme.ProblemTypeUnauthorized, Status: http.StatusForbidden, Detail: "the account is " + account.Status}
	}
	return err
}

// isAccountLost reports whether the cause of a failure is that the CA has deactivated or forgotten
// the account, or knows it with another key. The errors for that also have other causes, so the
// account's own URL must return the same one.
func (t *task) isAccountLost(ctx context.Context, record fsm.ACMERecord, cause error) bool {
	suspects := []string{acme.ProblemTypeUnauthorized, acme.ProblemTypeAccountDoesNotExist, acme.ProblemTypeMalformed}
	if record.AccountURL == "" || !slices.Contains(suspects, problemType(cause)) || time.Since(time.Unix(t.accountLostAt.Load(), 0)) < minAccountAge {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	account, err := t.accountOf(record)
	return err == nil && problemType(t.probeAccount(ctx, account)) == problemType(cause)
}

// replaceLostAccount has a new account registered if the loss of the current one caused a failure.
func (t *task) replaceLostAccount(ctx context.Context, cause error) error {
	owner := t
	if t.record.Host != "" {
		owner = t.newTask(t.cfg.Store.state().ACMERecord(""), nil)
		owner.lifetime = ctx
		// During a key change, only the account's own task can determine which key is valid.
		if used := t.state.ACMERecord(""); owner.record.Key != used.Key || owner.record.OrderKey != "" {
			return nil
		}
	}
	if !t.isAccountLost(ctx, owner.record, cause) {
		return nil
	}
	discardAccount(&owner.record)
	owner.record.ClearFailures()
	if err := owner.save("no longer accepted by the CA"); err != nil {
		return err
	}
	t.accountLostAt.Store(time.Now().Unix())
	t.cfg.Log.Warn("registering a new ACME account", "reason", describeError(cause))
	return nil
}

func discardAccount(r *fsm.ACMERecord) {
	r.Key = ""
	r.OrderKey = ""
	r.AccountURL = ""
	r.Email = ""
	r.RenewAt = 0
}

func (t *task) accountOf(r fsm.ACMERecord) (acme.Account, error) {
	key, err := t.keyring.Decrypt("", r.Key)
	return acme.Account{Location: r.AccountURL, PrivateKey: key}, err
}
