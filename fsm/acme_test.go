package fsm

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

func acmeSettings(change func(*ACMESettings)) Command {
	settings := DefaultSettings()
	settings.ACME = ACMESettings{Hosts: []string{"b.example", "a.example"}, AcceptTerms: true, Directory: "https://ca.example/dir"}
	change(&settings.ACME)
	return Command{Op: OpSettings, Settings: &settings}
}

// acmeLog applies commands, and checks each one's encoding and its effect on snapshots, redacted
// states and pseudonymized states.
type acmeLog struct {
	*testing.T
	state *State
}

func newACMELog(t *testing.T) *acmeLog {
	l := &acmeLog{t, stateWithSchema(t, 4)}
	l.apply(acmeSettings(func(*ACMESettings) {}))
	return l
}

func (l *acmeLog) apply(commands ...Command) Result {
	l.Helper()
	before, e := l.state, Entry{Schema: 4, Time: 7, Commands: commands}
	encoded, err := EncodeEntry(e)
	if decoded, _ := DecodeEntry(encoded); err != nil || !reflect.DeepEqual(decoded, e) {
		l.Fatalf("%+v was decoded as %+v: %v", e, decoded, err)
	}
	s, results := mustApply(l.T, before, e)
	l.state = s
	restored, err := ReadSnapshot(bytes.NewReader(snapshotBytes(l.T, s)))
	if err != nil || s.Hash() != s.HashFromNothing() || restored.Redacted().Hash() != s.Redacted().Hash() {
		l.Fatalf("inconsistent hash or snapshot: %v", err)
	}
	redacted, _ := mustApply(l.T, before.Redacted(), OrdinaryValues.Entry(e))
	if redacted.Hash() != s.Redacted().Hash() || redacted.Hash() != s.Redacted().HashFromNothing() {
		l.Fatal("the redacted entry has another effect")
	}
	encoded, _ = EncodeEntry(OrdinaryValues.Entry(e))
	if bytes.Contains(append(encoded, snapshotBytes(l.T, s.Redacted())...), []byte("sealed")) {
		l.Fatal("a redacted entry or state contains a key")
	}
	names := Names(func(kind, old string) string {
		if old == "" {
			return ""
		}
		return kind + checksumText(old)
	})
	renamed, _ := mustApply(l.T, before.Renamed(names), e.Renamed(names))
	if renamed.Hash() != s.Renamed(names).Hash() || bytes.Contains(snapshotBytes(l.T, renamed), []byte("example")) {
		l.Fatal("the pseudonymized entry has another effect, or reveals a name")
	}
	return results[0]
}

func checksumText(s string) string {
	return digest(0, s, func(*canonical.Writer) {}).hash().String()
}

func fullACMERecord(host string) ACMERecord {
	return ACMERecord{Host: host, Key: "sealed", AccountURL: "https://ca.example/1", Email: "ops@example.org", Chain: "PEM of example",
		Directory: "https://ca.example/dir", RenewAt: 1, CheckAt: 2, OrderURL: "https://ca.example/2", OrderKey: "sealed too", Challenge: "http-01",
		KeyAuthorization: "token.example", Failures: 3, FailingSince: 4, RetryAt: 5, Error: "a.example is unreachable"}
}

func TestACMERecordsAreWrittenByCompareAndSwap(t *testing.T) {
	l := newACMELog(t)
	record := fullACMERecord("a.example")
	if r := l.apply(record.WriteCommand("certificate issued")); len(r.Events) != 1 || r.Events[0] != (Event{Op: "ACME", Detail: "a.example: certificate issued"}) {
		t.Errorf("first write: %+v", r)
	}
	for name, c := range map[string]Command{
		"outdated revision": record.WriteCommand(""), "unlisted host": fullACMERecord("c.example").WriteCommand(""), "no record": {Op: OpACME},
	} {
		if r := l.apply(c); r.Code != Mem || r.Changed {
			t.Errorf("%s: %+v", name, r)
		}
	}
	if record.Revision = 1; l.state.ACMERecord("a.example") != record {
		t.Errorf("stored %+v", l.state.ACMERecord("a.example"))
	}
	if r := l.apply(record.WriteCommand("")); !r.Changed || len(r.Events) > 0 {
		t.Errorf("write without an event: %+v", r)
	}
}

func TestACMERecordsFollowSettings(t *testing.T) {
	l := newACMELog(t)
	l.apply(fullACMERecord("").WriteCommand(""), fullACMERecord("a.example").WriteCommand(""), fullACMERecord("b.example").WriteCommand(""))
	l.apply(acmeSettings(func(a *ACMESettings) { a.Hosts = []string{"a.example"} }))
	if r := l.state.ACMERecord("a.example"); len(l.state.ACMERecords()) != 2 || r.RetryAt == 0 || r.OrderURL == "" {
		t.Errorf("after removing another host: %d records, %+v", len(l.state.ACMERecords()), r)
	}
	l.apply(acmeSettings(func(a *ACMESettings) { a.Directory = "https://other.example/" }))
	if r := l.state.ACMERecord("a.example"); len(l.state.ACMERecords()) != 1 || r.RetryAt != 0 || r.OrderURL != "" || r.Chain == "" {
		t.Errorf("after changing the CA: %d records, %+v", len(l.state.ACMERecords()), r)
	}
	if r := l.apply(acmeSettings(func(a *ACMESettings) { a.AcceptTerms = false })); r.Code != Mem {
		t.Errorf("hosts without accepted terms: %+v", r)
	}
}

func TestRestoreAddsMissingCertificates(t *testing.T) {
	backup, l := newACMELog(t), newACMELog(t)
	backup.apply(fullACMERecord("").WriteCommand(""), fullACMERecord("a.example").WriteCommand(""), fullACMERecord("b.example").WriteCommand(""))
	l.apply(acmeSettings(func(a *ACMESettings) { a.Directory = "https://other.example/" }), ACMERecord{Key: "sealed for the other CA"}.WriteCommand(""),
		ACMERecord{Host: "a.example", Key: "sealed", Chain: "newer"}.WriteCommand(""), ACMERecord{Host: "b.example", Failures: 1}.WriteCommand(""))
	l.state = upgraded(l.state)
	l.apply(restoreCommands(l.state, backup.state)...)
	account, a, b := l.state.ACMERecord(""), l.state.ACMERecord("a.example"), l.state.ACMERecord("b.example")
	if account.Key != "sealed" || a.Chain != "newer" || b.Chain != "PEM of example" || b.OrderURL != "" || b.Failures != 0 {
		t.Errorf("restored %+v, %+v and %+v", account, a, b)
	}
	if again := restoreCommands(l.state, backup.state); len(again) > 0 {
		t.Errorf("a second restore changes %+v", again)
	}
}

func TestACMERequiresSchema4(t *testing.T) {
	s := stateWithSchema(t, 3)
	for _, c := range []Command{acmeSettings(func(*ACMESettings) {}), ACMERecord{}.WriteCommand("")} {
		if _, r := Preview(s, c); s.NotYet(&c) == "" || r.Code != Mem {
			t.Errorf("%v is accepted in schema version 3", c.Op)
		}
	}
}

func TestDNSChallengeRequiresSchema9(t *testing.T) {
	for name, c := range map[string]Command{
		"a wildcard":     acmeSettings(func(a *ACMESettings) { a.Hosts = []string{"*.a.example"} }),
		"dns-01":         acmeSettings(func(a *ACMESettings) { a.Challenges = []string{"dns-01"} }),
		"all challenges": acmeSettings(func(a *ACMESettings) { a.Challenges = []string{"http-01", "tls-alpn-01", "dns-01"} }),
		"a TXT record":   ACMERecord{TXTName: "_acme-challenge.a.example", TXTValue: "v"}.WriteCommand(""),
	} {
		if why := stateWithSchema(t, 8).NotYet(&c); why != notRaisedYet {
			t.Errorf("%s in schema version 8: %q", name, why)
		}
		newest := stateWithSchema(t, 9)
		if _, r := Preview(newest, c); newest.NotYet(&c) != "" || r.Code != OK {
			t.Errorf("%s in schema version 9: %+v", name, r)
		}
	}
	if c := acmeSettings(func(*ACMESettings) {}); stateWithSchema(t, 8).NotYet(&c) != "" {
		t.Error("the other challenges need schema version 9")
	}
}
