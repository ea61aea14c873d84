package control

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/net/idna"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

func (c *Call) ListCertificates(*endpoint.None) (api.Certificates, error) {
	return api.Certificates{Certificates: append([]api.Certificate{}, c.Observer.Status().Certificates...)}, nil
}

// RenewCertificate makes a host's renewal due, and ends its backoff and that of the account.
func (c *Call) RenewCertificate(q *api.RenewalRequest) (renewal api.CertificateRenewal, err error) {
	renewal.Host = q.Host
	domain := strings.TrimPrefix(q.Host, "*.")
	if name, err := idna.Lookup.ToASCII(strings.TrimSuffix(domain, ".")); err == nil {
		renewal.Host = strings.TrimSuffix(q.Host, domain) + name // the form in which shared.acme.hosts is stored
	}
	if !slices.Contains(c.state.Settings().ACME.Hosts, renewal.Host) {
		return renewal, notChanged(&api.Refused{Detail: renewal.Host + " is not in shared.acme.hosts",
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
	done, err := c.commit(c.plan(0, commands...))
	renewal.Index = done.index
	return renewal, err
}

// RotateAccountKey makes the replacement of the ACME account's key due.
func (c *Call) RotateAccountKey(_ *endpoint.None) (api.KeyRotation, error) {
	account := c.state.ACMERecord("")
	if account.AccountURL == "" {
		return api.KeyRotation{}, notChanged(&api.Refused{Detail: "no ACME account is registered",
			Hint: "Run `quorate certificates` to see the state of ACME", Unknown: true})
	}
	account.RenewAt = time.Now().UnixMilli()
	account.ClearFailures()
	command := account.WriteCommand("key rotation requested")
	index, err := c.Commit(command.Reason, command)
	return api.KeyRotation{Index: index}, err
}
