package autotls

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/mholt/acmez/v3/acme"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

const accountURL = "https://ca.test/account"

// An accountCA registers accounts and changes their keys.
type accountCA struct {
	problem  string // the type of the error for a new account with a contact address, if any
	accounts []acme.Account
}

func (ca *accountCA) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Replay-Nonce", "nonce")
	var body any = struct{}{}
	switch r.URL.Path {
	case "/accounts":
		body = acme.Directory{NewNonce: "https://ca.test/nonce", NewOrder: "https://ca.test/order",
			NewAccount: "https://ca.test/register", KeyChange: "https://ca.test/key"}
	case "/register":
		account, err := decodeAccount(r)
		if err != nil {
			return nil, err
		}
		if ca.problem != "" && len(account.Contact) > 0 {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
			body = acme.Problem{Type: ca.problem, Status: http.StatusBadRequest}
			break
		}
		ca.accounts = append(ca.accounts, account)
		w.Header().Set("Location", accountURL)
	}
	err := json.NewEncoder(w).Encode(body)
	return w.Result(), err
}

// decodeAccount returns the payload of a signed request.
func decodeAccount(r *http.Request) (account acme.Account, err error) {
	var signed struct{ Payload string }
	if err := json.NewDecoder(r.Body).Decode(&signed); err != nil {
		return account, err
	}
	payload, err := base64.RawURLEncoding.DecodeString(signed.Payload)
	if err != nil {
		return account, err
	}
	err = json.Unmarshal(payload, &account)
	return account, err
}

// accountTask stores the record of the account, and returns a task for it that uses the CA.
func (m *tracedManager) accountTask(r fsm.ACMERecord, ca *accountCA) *task {
	m.state = statetest.MustApply(m.t, m.state, r.WriteCommand(""))
	task := m.newRound(m.state, nil).newTask(m.state.ACMERecord(""), nil)
	task.lifetime = m.t.Context()
	task.transport = newCATransport(nil)
	task.client = &acme.Client{Directory: "https://ca.test/accounts", HTTPClient: &http.Client{Transport: ca}}
	return task
}

func TestRegistrationOmitsOnlyAnAddressThatTheCARejects(t *testing.T) {
	const email = "ops@a.example"
	for problem, wantEmail := range map[string]string{"": email, acme.ProblemTypeInvalidContact: "", acme.ProblemTypeUnsupportedContact: ""} {
		m := newTracedManager(t)
		m.configure(fsm.ACMESettings{Hosts: []string{apex}, AcceptTerms: true, Email: email})
		ca := &accountCA{problem: problem}
		if err := m.accountTask(fsm.ACMERecord{}, ca).register(t.Context()); err != nil || len(ca.accounts) != 1 {
			t.Fatalf("%q: got %v and %d accounts", problem, err, len(ca.accounts))
		}
		stored := m.state.ACMERecord("")
		wantEqual(t, problem+": the stored URL", stored.AccountURL, accountURL)
		wantEqual(t, problem+": the stored address", stored.Email, wantEmail)
		wantEqual(t, problem+": the CA has the address", len(ca.accounts[0].Contact) > 0, wantEmail != "")
		wantEqual(t, problem+": the terms are accepted", ca.accounts[0].TermsOfServiceAgreed, true)
	}
}

func TestNewAccountKeyReplacesTheOldOne(t *testing.T) {
	m := newTracedManager(t)
	next := m.newKey("")
	task := m.accountTask(fsm.ACMERecord{AccountURL: accountURL, Key: m.newKey(""), OrderKey: next, RenewAt: 1}, &accountCA{})
	if err := task.changeAccountKey(t.Context()); err != nil {
		t.Fatal(err)
	}
	if r := m.state.ACMERecord(""); r.Key != next || r.OrderKey != "" || r.RenewAt != 0 || r.AccountURL != accountURL {
		t.Errorf("got %+v", r)
	}
}

func TestDiscardedAccountKeepsOnlyItsFailures(t *testing.T) {
	r := fsm.ACMERecord{Key: "a", OrderKey: "b", AccountURL: accountURL, Email: "ops@a.example", RenewAt: 1, Failures: 2}
	discardAccount(&r)
	wantEqual(t, "the record", r, fsm.ACMERecord{Failures: 2})
}
