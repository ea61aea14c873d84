package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// MaxACMEHosts is the maximum number of names in shared.acme.hosts.
const MaxACMEHosts = 1000

// ACMESettings is shared.acme.
type ACMESettings struct {
	Hosts       []string // in lower-case ASCII
	Email       string
	AcceptTerms bool
	Directory   string   // "" means the default CA
	Profile     string   // "" means the CA's default
	Challenges  []string // nil means auto
	EABKeyID    string
}

const (
	dnsChallenge       = "dns-01"
	dnsChallengeSchema = 9
)

// UsesDNS reports whether the settings list a wildcard or the challenge dns-01, which need schema version 9.
func (a ACMESettings) UsesDNS() bool {
	isWildcard := func(host string) bool { return strings.HasPrefix(host, "*.") }
	return slices.Contains(a.Challenges, dnsChallenge) || slices.ContainsFunc(a.Hosts, isWildcard)
}

// isChallengeList reports whether a list has at most the two original challenge types, and dns-01.
func isChallengeList(list []string) bool {
	limit := 2
	if slices.Contains(list, dnsChallenge) {
		limit++
	}
	return isNameSet(list, limit)
}

// An ACMERecord holds the certificate and the pending order of one host, or the account. Times are
// in Unix milliseconds, and private keys are encrypted. Apply interprets neither.
type ACMERecord struct {
	Host     string // "" for the account
	Revision int    // number of times that the record has been written
	Key      string // private key of the certificate or the account

	AccountURL string // "" until the account is registered
	Email      string // contact address that the CA has for the account

	Chain     string // the certificate and its chain, in PEM format
	Directory string // ACMESettings.Directory when the certificate was issued
	RenewAt   int64  // for the account: when a new key was requested, or 0
	CheckAt   int64  // when to request renewal information

	OrderURL         string
	OrderKey         string // private key of the certificate being ordered, or the account's next key
	Challenge        string // type of the pending challenge, or the type to try next
	KeyAuthorization string // response to the pending challenge

	// The TXT record of a DNS-01 challenge, from before it is added until it has been deleted. It outlasts
	// its order, and requires schema version 9.
	TXTName  string
	TXTValue string

	Failures     int // consecutive failed attempts
	FailingSince int64
	RetryAt      int64
	Error        string // why the last attempt failed
}

// ClearOrder discards the pending order.
func (r *ACMERecord) ClearOrder() {
	r.OrderURL = ""
	r.OrderKey = ""
	r.KeyAuthorization = ""
}

// ClearFailures ends the backoff.
func (r *ACMERecord) ClearFailures() {
	r.Failures = 0
	r.FailingSince = 0
	r.RetryAt = 0
	r.Error = ""
}

// ACMERecords returns the stored records, sorted by host. The caller must not modify them.
func (s *State) ACMERecords() []*ACMERecord { return s.acme.list }

// ACMERecord returns the record of a host, or of the account if host is "". If none is stored, the
// result has revision 0.
func (s *State) ACMERecord(host string) ACMERecord {
	if i, found := s.acme.find(host); found {
		return *s.acme.list[i]
	}
	return ACMERecord{Host: host}
}

// adaptACMERecords deletes the records that new settings have made obsolete. If a setting other
// than the hosts has changed, it also discards pending orders and ends the backoff, so that a
// corrected setting takes effect immediately.
func (s *State) adaptACMERecords(old ACMESettings) {
	now := s.Settings().ACME
	otherAccount := old.Directory != now.Directory || old.EABKeyID != now.EABKeyID
	otherOrders := old.Profile != now.Profile || !slices.Equal(old.Challenges, now.Challenges)
	changed := otherAccount || otherOrders || old.Email != now.Email
	for _, stored := range s.ACMERecords() {
		r := *stored
		isAccount := r.Host == ""
		switch {
		case isAccount && otherAccount, !isAccount && !slices.Contains(now.Hosts, r.Host):
			s.replaceACMERecord(r.Host, nil, nil)
		case changed:
			r.ClearOrder()
			r.ClearFailures()
			r.Revision++
			s.putACMERecord(&r)
		}
	}
}

// acmeRecords is an immutable list of records, sorted by host, with the sum of their digests.
type acmeRecords struct {
	list []*ACMERecord
	sum  hashSum
}

func (l acmeRecords) find(host string) (int, bool) {
	return slices.BinarySearchFunc(l.list, host, func(r *ACMERecord, host string) int { return strings.Compare(r.Host, host) })
}

// with returns a copy of l in which r is the record of host. If r is nil, the record is deleted.
func (l acmeRecords) with(s *State, host string, r *ACMERecord) acmeRecords {
	i, found := l.find(host)
	if l.list = slices.Clone(l.list); found {
		l.sum = l.sum.sub(s.digest(kindACME, host, l.list[i].write))
		l.list = slices.Delete(l.list, i, i+1)
	}
	if r != nil {
		l.sum = l.sum.add(s.digest(kindACME, host, r.write))
		l.list = slices.Insert(l.list, i, r)
	}
	return l
}

func (s *State) putACMERecord(r *ACMERecord) { s.replaceACMERecord(r.Host, r, r.redacted()) }

func (s *State) replaceACMERecord(host string, r, redacted *ACMERecord) {
	s.useACMERecords(s.acme.with(s, host, r))
	s.redactedACME = s.redactedACME.with(s, host, redacted)
}

func (s *State) useACMERecords(l acmeRecords) { s.sum, s.acme = s.sum.sub(s.acme.sum).add(l.sum), l }

// redacted returns a copy of r with its keys masked. The keys are encrypted, but archives and
// support bundles can outlive the confidentiality of the secret that encrypts them.
func (r *ACMERecord) redacted() *ACMERecord {
	c := *r
	c.Key, c.OrderKey = mask(c.Key), mask(c.OrderKey)
	return &c
}

func mask(s string) string {
	if s == "" {
		return ""
	}
	return "*"
}

func (r *ACMERecord) write(w *canonical.Writer) { acmeRecordFields.write(w, r) }
func (r *ACMERecord) read(in *canonical.Reader) { acmeRecordFields.read(in, r) }

func (r *ACMERecord) withPseudonyms(n Names) *ACMERecord {
	c := acmeRecordFields.withPseudonyms(r, n)
	return &c
}

// Size estimates the encoded size of r, which can be nil.
func (r *ACMERecord) Size() int {
	if r == nil {
		return 0
	}
	return 128 + acmeRecordFields.size(r)
}

var (
	quotedCodec = stringCodec.withText(func(v string) string { return cmp.Or(v, `""`) })
	acmeCodec   = quotedCodec.withRename(func(n Names, v string) string { return n("acme", v) })
	maskedCodec = stringCodec.withRename(func(_ Names, v string) string { return mask(v) })
)

// acmeSettingsFields lists the keys below shared.acme.
var acmeSettingsFields = fieldTable[Settings]{
	newField("acme.hosts", func(s *Settings) *[]string { return &s.ACME.Hosts }, hostsCodec, nil,
		validator("acme.hosts has bad value", func(list []string) bool { return isNameSet(list, MaxACMEHosts) })),
	newField("acme.email", func(s *Settings) *string { return &s.ACME.Email }, acmeCodec, "", validator("acme.email is too long", isShortName)),
	newField("acme.accept_terms", func(s *Settings) *bool { return &s.ACME.AcceptTerms }, boolCodec, false, nil),
	newField("acme.directory", func(s *Settings) *string { return &s.ACME.Directory }, acmeCodec, "", validator("acme.directory is too long", isShortName)),
	newField("acme.profile", func(s *Settings) *string { return &s.ACME.Profile }, acmeCodec, "", validator("acme.profile is too long", isShortName)),
	newField("acme.challenges", func(s *Settings) *[]string { return &s.ACME.Challenges }, stringsCodec, nil,
		validator("acme.challenges has bad value", isChallengeList)),
	newField("acme.eab_key_id", func(s *Settings) *string { return &s.ACME.EABKeyID }, acmeCodec, "", validator("acme.eab_key_id is too long", isShortName)),
}

var acmeRecordFields = fieldTable[ACMERecord]{
	newField("host", func(r *ACMERecord) *string { return &r.Host }, stringCodec.withRename(Names.renameHost), "", nil),
	newField("revision", func(r *ACMERecord) *int { return &r.Revision }, intCodec, 0, nil),
	newField("key", func(r *ACMERecord) *string { return &r.Key }, maskedCodec, "", nil),
	newField("account_url", func(r *ACMERecord) *string { return &r.AccountURL }, maskedCodec, "", nil),
	newField("email", func(r *ACMERecord) *string { return &r.Email }, acmeCodec, "", nil),
	newField("chain", func(r *ACMERecord) *string { return &r.Chain }, maskedCodec, "", nil),
	newField("directory", func(r *ACMERecord) *string { return &r.Directory }, acmeCodec, "", nil),
	newField("renew_at", func(r *ACMERecord) *int64 { return &r.RenewAt }, millisCodec, 0, nil),
	newField("check_at", func(r *ACMERecord) *int64 { return &r.CheckAt }, millisCodec, 0, nil),
	newField("order_url", func(r *ACMERecord) *string { return &r.OrderURL }, maskedCodec, "", nil),
	newField("order_key", func(r *ACMERecord) *string { return &r.OrderKey }, maskedCodec, "", nil),
	newField("challenge", func(r *ACMERecord) *string { return &r.Challenge }, stringCodec, "", nil),
	newField("key_authorization", func(r *ACMERecord) *string { return &r.KeyAuthorization }, maskedCodec, "", nil),
	newField("failures", func(r *ACMERecord) *int { return &r.Failures }, intCodec, 0, nil),
	newField("failing_since", func(r *ACMERecord) *int64 { return &r.FailingSince }, millisCodec, 0, nil),
	newField("retry_at", func(r *ACMERecord) *int64 { return &r.RetryAt }, millisCodec, 0, nil),
	newField("error", func(r *ACMERecord) *string { return &r.Error }, maskedCodec, "", nil),
	sinceSchema(dnsChallengeSchema, fieldTable[ACMERecord]{
		newField("txt_name", func(r *ACMERecord) *string { return &r.TXTName }, maskedCodec, "", nil),
		newField("txt_value", func(r *ACMERecord) *string { return &r.TXTValue }, maskedCodec, "", nil),
	}),
}
