package certfile

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"
)

func TestNameIsOneUnambiguousLine(t *testing.T) {
	const universalString = 28
	attribute := func(value any, id ...int) pkix.AttributeTypeAndValue {
		return pkix.AttributeTypeAndValue{Type: id, Value: value}
	}
	common := func(value string) []pkix.AttributeTypeAndValue {
		return []pkix.AttributeTypeAndValue{attribute(value, 2, 5, 4, 3)}
	}
	for want, subject := range map[string]pkix.RDNSequence{
		"CN=alice,O=Shop,DC=example":  {{attribute("example", 0, 9, 2342, 19200300, 100, 1, 25)}, {attribute("Shop", 2, 5, 4, 10)}, common("alice")},
		"O=b+CN=a":                    {append(common("a"), attribute("b", 2, 5, 4, 10))},
		`CN=eve\,O=Shop`:              {common("eve,O=Shop")},
		`CN=a\0D\0AX-Admin: 1`:        {common("a\r\nX-Admin: 1")},
		`CN=\#\"\<\C3\A9\>\\\+\;a\20`: {common(`#"<é>\+;a `)},
		"2.5.4.3=#1C0400000061":       {{attribute(asn1.RawValue{Tag: universalString, Bytes: []byte{0, 0, 0, 'a'}}, 2, 5, 4, 3)}},
		"CN=a":                        {{attribute(asn1.RawValue{Tag: asn1.TagBMPString, Bytes: []byte{0, 'a'}}, 2, 5, 4, 3)}},
		"1.2.3=#130161":               {{attribute("a", 1, 2, 3)}},
	} {
		raw, err := asn1.Marshal(subject)
		if err != nil {
			t.Fatal(err)
		}
		if got := FormatName(raw); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := FormatName(nil); got != "" {
		t.Errorf("without a name: %s", got)
	}
}
