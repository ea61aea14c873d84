package dns01

import (
	"context"
	"testing"
	"time"

	"github.com/miekg/dns"
)

func TestMaxWaitCoversTheCommandAndTheLongerWait(t *testing.T) {
	for want, s := range map[time.Duration]Solver{
		3 * time.Second: {CommandTimeout: time.Second, PropagationTimeout: 2 * time.Second},
		6 * time.Second: {CommandTimeout: time.Second, PropagationTimeout: 2 * time.Second, PropagationDelay: 5 * time.Second},
	} {
		if got := s.MaxWait(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRefusalSaysWhatToCheck(t *testing.T) {
	for _, c := range []struct {
		rcode     int
		tsigError uint16
		want      string
	}{
		{dns.RcodeServerFailure, 0, "SERVFAIL"},
		{15, 0, "code 15"},
		{dns.RcodeNotAuth, 0, "NOTAUTH: acme.dns.server must be the primary server of that zone"},
		{dns.RcodeNotAuth, dns.RcodeBadSig, "NOTAUTH and BADSIG: the server has another secret for the key in acme.dns.tsig_key_file"},
		{dns.RcodeNotAuth, dns.RcodeBadTrunc, "NOTAUTH and BADTRUNC"},
	} {
		response := new(dns.Msg).SetTsig("quorate.", dns.HmacSHA256, tsigFudge, 0)
		response.Rcode = c.rcode
		response.IsTsig().Error = c.tsigError
		if got := describeRefusal(response); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestPollNamesWhyTheValueIsNotVisible(t *testing.T) {
	server := nameServer{"ns1", "192.0.2.1:53"}
	for want, replies := range map[string][]reply{
		"know no address":             nil,
		"responded without authority": {{server: server, response: new(dns.Msg)}},
		"responded with no TXT":       {{server: server, response: &dns.Msg{Authoritative: true}}},
	} {
		check := propagationCheck{value: "v", silentPolls: map[string]int{}}
		wantError(t, check.judge(replies), want)
	}
}

func TestUnknownZoneStopsTheUpdateAndTheWait(t *testing.T) {
	d, record := startDNS(t), Record{"_acme-challenge.other.test", "v"}
	wantError(t, d.Add(t.Context(), record), "cannot add the TXT record "+record.Name, "know no zone")
	wantError(t, d.Await(t.Context(), record), "cannot find the zone of "+record.Name)
}

func TestCanceledExchangeNamesNoAddress(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := exchange(ctx, startServer(t).address, challenge+".", dns.TypeTXT, false)
	if want := "did not respond: operation was canceled"; err == nil || err.Error() != want {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func TestResponseWithoutAuthorityCountsOnlyAsADelegation(t *testing.T) {
	const name = challenge + "."
	for owner, isDelegation := range map[string]bool{name: true, "example.": false} {
		address := serve(t, dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
			referral := new(dns.Msg).SetReply(query)
			referral.Ns = []dns.RR{&dns.NS{Hdr: dns.RR_Header{Name: owner, Rrtype: dns.TypeNS, Class: dns.ClassINET}, Ns: "ns.acme.example."}}
			w.WriteMsg(referral)
		}))
		d := startDNS(t)
		response, err := d.ask(t.Context(), []nameServer{{"ns1", address}}, name)
		if err != nil {
			t.Fatal(err)
		}
		askedResolver := d.resolver.timesAsked(challenge) > 0
		if isApex(response, name) != isDelegation || askedResolver == isDelegation {
			t.Errorf("a referral to %s: asked the resolver: %t, and got %v", owner, askedResolver, response)
		}
	}
}
