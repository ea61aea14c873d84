package dns01

import (
	"context"
	"fmt"
	"time"

	"github.com/miekg/dns"
)

const (
	recordTTL     = 10 // seconds; short, so that a CA's resolver soon sees the next value
	tsigFudge     = 300
	updateTimeout = 10 * time.Second
)

// The advice for the responses with which a server refuses an update.
var (
	tsigAdvice = map[int]string{
		dns.RcodeBadKey:  "the server does not know the name or the algorithm of the key in acme.dns.tsig_key_file",
		dns.RcodeBadSig:  "the server has another secret for the key in acme.dns.tsig_key_file",
		dns.RcodeBadTime: "the clocks of the server and this replica differ by more than five minutes",
	}
	rcodeAdvice = map[int]string{
		dns.RcodeRefused: "its update policy must let the key change TXT records at this name",
		dns.RcodeNotAuth: "acme.dns.server must be the primary server of that zone",
		dns.RcodeNotZone: "acme.dns.server must be the primary server of that zone",
	}
)

// sendUpdate changes one value with a signed update.
func (s *Solver) sendUpdate(ctx context.Context, a action, r Record) error {
	name := dns.Fqdn(r.Name)
	found, err := s.inspect(ctx, name)
	if err != nil {
		return err
	}
	update := new(dns.Msg).SetUpdate(found.zone)
	txt := &dns.TXT{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: recordTTL}, Txt: []string{r.Value}}
	if a == actionAdd {
		update.Insert([]dns.RR{txt})
	} else {
		update.Remove([]dns.RR{txt})
	}
	update.SetTsig(s.Key.name, s.Key.algorithm, tsigFudge, time.Now().Unix())

	client := dns.Client{Net: "tcp", Timeout: updateTimeout, TsigSecret: map[string]string{s.Key.name: s.Key.secret}}
	response, _, err := client.ExchangeContext(ctx, update, s.Server)
	// A server does not sign its refusal of a key, so the library reports an error along with that
	// response.
	if response != nil && response.Rcode != dns.RcodeSuccess {
		return fmt.Errorf("%s responded to the update of the zone %s with %s", s.Server, withoutDot(found.zone), describeRefusal(response))
	}
	if err != nil {
		return fmt.Errorf("the update of the zone %s at %s failed: %w", withoutDot(found.zone), s.Server, err)
	}
	return nil
}

// describeRefusal returns the code of a response, and what to check.
func describeRefusal(response *dns.Msg) string {
	code, advice := describeCode(response.Rcode), rcodeAdvice[response.Rcode]
	if tsig := response.IsTsig(); tsig != nil && tsig.Error != 0 {
		code += " and " + describeCode(int(tsig.Error))
		advice = tsigAdvice[int(tsig.Error)]
	}
	if advice == "" {
		return code
	}
	return code + ": " + advice
}
