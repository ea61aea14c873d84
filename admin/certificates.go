package admin

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"golang.org/x/net/idna"
)

// Certificates is the response to GET /api/v1/certificates.
type Certificates struct {
	Certificates []Certificate `json:"certificates"` // those from [ACME](acme.md), followed by this replica's files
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
	CertificateExpiring = "expiring" // the renewal of a certificate from a file is overdue
	CertificateExpired  = "expired"
)

// Certificate describes the certificate of a host in shared.acme.hosts, or one that the responding
// replica has loaded from a file.
type Certificate struct {
	Names  []string `json:"names"`          // the host names; for ACME, exactly one
	Source string   `json:"source"`         // `acme` or `file`
	File   string   `json:"file,omitempty"` // the path of the file
	// State is `valid` or `expired`. For ACME it can also be `pending`, `renewing` or `failing`, and
	// for a file `expiring` (its [renewal is overdue](tls.md#expiry-warnings)).
	State    string     `json:"state"`
	Issuer   string     `json:"issuer,omitempty"` // the name of the certificate authority
	Serial   string     `json:"serial,omitempty"` // the serial number, in hexadecimal
	NotAfter *time.Time `json:"not_after"`        // the earliest expiry in its chain; null until a certificate has been issued

	RenewAt      *time.Time `json:"renew_at,omitempty"`      // when the leader renews it
	Failures     int        `json:"failures,omitempty"`      // the number of consecutive failed attempts
	FailingSince *time.Time `json:"failing_since,omitempty"` // when the first of these attempts failed
	RetryAt      *time.Time `json:"retry_at,omitempty"`      // the time of the next attempt
	Error        string     `json:"error,omitempty"`         // why the last attempt failed
}

// CertificateRenewal is the response to POST /api/v1/certificates/{host}/renew. The leader starts
// the order when it has applied the entry.
type CertificateRenewal struct {
	Host  string `json:"host"`  // the host whose certificate is ordered
	Index uint64 `json:"index"` // the log index of the request
}

func (s *Server) listCertificates(*call, *endpoint.None) (Certificates, error) {
	return Certificates{append([]Certificate{}, s.cfg.Status().Certificates...)}, nil
}

// RenewalRequest is the request to renew a certificate.
type RenewalRequest struct {
	Host string `path:"host" json:"-"` // an item of `shared.acme.hosts`
}

// renewCertificate makes a host's renewal due, and ends its backoff and that of the account.
func (s *Server) renewCertificate(c *call, q *RenewalRequest) (renewal CertificateRenewal, err error) {
	renewal.Host = q.Host
	domain := strings.TrimPrefix(q.Host, "*.")
	if name, err := idna.Lookup.ToASCII(strings.TrimSuffix(domain, ".")); err == nil {
		renewal.Host = strings.TrimSuffix(q.Host, domain) + name // the form in which shared.acme.hosts is stored
	}
	if !slices.Contains(c.state.Settings().ACME.Hosts, renewal.Host) {
		return renewal, notChanged(&Refused{Detail: renewal.Host + " is not in shared.acme.hosts",
			Hint: "Run `quorate certificates` to see the hosts", Unknown: true})
	}
	record, account := c.state.ACMERecord(renewal.Host), c.state.ACMERecord("")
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
	for _, command := range commands {
		renewal.Index, err = c.propose(command.Reason, command)
		if err != nil {
			break
		}
	}
	return renewal, err
}

// KeyRotation is the response to POST /api/v1/certificates/rotate-account-key. The leader replaces
// the key when it has applied the entry.
type KeyRotation struct {
	Index uint64 `json:"index"` // the log index of the request
}

// rotateAccountKey makes the replacement of the ACME account's key due.
func (s *Server) rotateAccountKey(c *call, _ *endpoint.None) (KeyRotation, error) {
	account := c.state.ACMERecord("")
	if account.AccountURL == "" {
		return KeyRotation{}, notChanged(&Refused{Detail: "no ACME account is registered",
			Hint: "Run `quorate certificates` to see the state of ACME", Unknown: true})
	}
	account.RenewAt = time.Now().UnixMilli()
	account.ClearFailures()
	command := account.WriteCommand("key rotation requested")
	index, err := c.propose(command.Reason, command)
	return KeyRotation{index}, err
}
