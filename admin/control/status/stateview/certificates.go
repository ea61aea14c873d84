package stateview

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/certfile"
)

// CertificatesOf describes the certificates of shared.acme.hosts at the given time. The parse
// function describes the chain in a record.
func CertificatesOf(s *fsm.State, now time.Time, parse func(fsm.ACMERecord) certfile.Summary) (list []api.Certificate) {
	account := s.ACMERecord("")
	for _, host := range s.Settings().ACME.Hosts {
		r := s.ACMERecord(host)
		c := api.Certificate{Names: []string{host}, Source: api.CertificateFromACME, RenewAt: OptionalTime(r.RenewAt)}
		SetCertificateDetails(&c, parse(r))
		failed := r
		if account.Failures > 0 && account.AccountURL == "" { // no host can be renewed without the account
			failed = account
			failed.Error = "account registration failed: " + account.Error
		}
		c.Failures = failed.Failures
		c.Error = failed.Error
		c.FailingSince = OptionalTime(failed.FailingSince)
		c.RetryAt = OptionalTime(failed.RetryAt)
		switch {
		case c.NotAfter != nil && now.After(*c.NotAfter):
			c.State = api.CertificateExpired
		case c.Failures > 0:
			c.State = api.CertificateFailing
		case r.Chain == "":
			c.State = api.CertificatePending
		case r.OrderKey != "" || r.RenewAt <= now.UnixMilli():
			c.State = api.CertificateRenewing
		default:
			c.State = api.CertificateValid
		}
		list = append(list, c)
	}
	return list
}

// SetCertificateDetails sets the fields of c that come from the chain itself, if there is one.
func SetCertificateDetails(c *api.Certificate, chain certfile.Summary) {
	if leaf := chain.Leaf; leaf != nil {
		c.Issuer = cmp.Or(leaf.Issuer.CommonName, leaf.Issuer.String())
		c.Serial = leaf.SerialNumber.Text(16)
		c.NotAfter = new(chain.NotAfter.UTC())
	}
}

// OptionalTime converts a time of the state, in which 0 means none.
func OptionalTime(unixMilli int64) *time.Time {
	if unixMilli == 0 {
		return nil
	}
	return new(time.UnixMilli(unixMilli).UTC())
}
