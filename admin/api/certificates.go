package api

import "time"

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
	// for a file `expiring` (its [renewal is overdue](tls.md#expiry-warnings)). A certificate is
	// `failing` if the last attempt to obtain it failed, which the CLI and the console show as `retrying`.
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

// RenewalRequest is the request to renew a certificate.
type RenewalRequest struct {
	Host string `path:"host" json:"-"` // an item of `shared.acme.hosts`
}

// KeyRotation is the response to POST /api/v1/certificates/rotate-account-key. The leader replaces
// the key when it has applied the entry.
type KeyRotation struct {
	Index uint64 `json:"index"` // the log index of the request
}

// Label returns the state as one word for people, who know "failing" as a state of applications.
func (c Certificate) Label() string {
	if c.State == CertificateFailing {
		return "retrying"
	}
	return c.State
}
