package admin

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"golang.org/x/net/idna"
)

// Certificates is the response to GET /api/v1/certificates.
type Certificates struct {
	Certificates []Certificate `json:"certificates"`
}

// The values of Certificate.Source.
const (
	CertificateFromACME = "acme"
	CertificateFromFile = "file"
)

// The values of Certificate.State.
const (
	CertificateValid    = "valid"
	CertificatePending  = "pending"  // the first certificate is being ordered
	CertificateRenewing = "renewing" // the renewal is due or in progress
	CertificateFailing  = "failing"  // the last attempt to obtain a certificate failed
	CertificateExpiring = "expiring" // a certificate from a file expires within two weeks
	CertificateExpired  = "expired"
)

// Certificate describes the certificate of a host in shared.acme.hosts, or one that the responding
// replica has loaded from a file.
type Certificate struct {
	Names    []string   `json:"names"` // for ACME, exactly one
	Source   string     `json:"source"`
	File     string     `json:"file,omitempty"`
	State    string     `json:"state"`
	Issuer   string     `json:"issuer,omitempty"`
	Serial   string     `json:"serial,omitempty"` // in hexadecimal
	NotAfter *time.Time `json:"not_after"`        // nil until a certificate has been issued

	RenewAt      *time.Time `json:"renew_at,omitempty"`
	Failures     int        `json:"failures,omitempty"` // consecutive failed attempts
	FailingSince *time.Time `json:"failing_since,omitempty"`
	RetryAt      *time.Time `json:"retry_at,omitempty"`
	Error        string     `json:"error,omitempty"` // why the last attempt failed
}

// CertificateRenewal is the response to POST /api/v1/certificates/{host}/renew. The leader starts
// the order when it has applied the entry.
type CertificateRenewal struct {
	Host  string `json:"host"`
	Index uint64 `json:"index"`
}

func (s *Server) handleCertificates(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, Certificates{append([]Certificate{}, s.cfg.Status().Certificates...)})
}

// handleRenewCertificate makes a host's renewal due, and ends its backoff and that of the account.
func (s *Server) handleRenewCertificate(w http.ResponseWriter, r *http.Request) {
	ctx, state, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	renewal := CertificateRenewal{Host: r.PathValue("host")}
	if name, err := idna.Lookup.ToASCII(strings.TrimSuffix(renewal.Host, ".")); err == nil {
		renewal.Host = name // the form in which shared.acme.hosts is stored
	}
	if !slices.Contains(state.Settings().ACME.Hosts, renewal.Host) {
		writeJSON(w, http.StatusNotFound, map[string]string{"error": "not changed", "detail": renewal.Host + " is not in shared.acme.hosts",
			"hint": "Run `quorate certificates` to see the hosts"})
		return
	}
	record, account := state.ACMERecord(renewal.Host), state.ACMERecord("")
	if record.Failures > 0 { // the pending order may be the cause
		record.ClearOrder()
	}
	record.RenewAt = 0
	record.ClearFailures()
	commands := []fsm.Command{record.WriteCommand("renewal requested")}
	if account.Failures > 0 {
		account.ClearFailures()
		commands = append(commands, account.WriteCommand("retry requested"))
	}
	for _, c := range commands {
		if renewal.Index, ok = s.proposeAll(ctx, w, r, callerOf(r).name, c.Reason, []fsm.Command{c}); !ok {
			return
		}
	}
	writeJSON(w, http.StatusOK, renewal)
}

// handleRotateAccountKey makes the replacement of the ACME account's key due.
func (s *Server) handleRotateAccountKey(w http.ResponseWriter, r *http.Request) {
	ctx, state, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	account := state.ACMERecord("")
	if account.AccountURL == "" {
		writeJSON(w, http.StatusNotFound, map[string]string{"error": "not changed", "detail": "no ACME account is registered",
			"hint": "Run `quorate certificates` to see the state of ACME"})
		return
	}
	account.RenewAt = time.Now().UnixMilli()
	account.ClearFailures()
	c := account.WriteCommand("key rotation requested")
	if index, ok := s.proposeAll(ctx, w, r, callerOf(r).name, c.Reason, []fsm.Command{c}); ok {
		writeJSON(w, http.StatusOK, map[string]uint64{"index": index})
	}
}
