package certfile

import (
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

// attributeNames has the names that OpenSSL gives to the usual attribute types.
var attributeNames = map[string]string{
	"2.5.4.3": "CN", "2.5.4.4": "SN", "2.5.4.5": "serialNumber", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST",
	"2.5.4.9": "street", "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.12": "title", "2.5.4.17": "postalCode", "2.5.4.42": "GN",
	"2.5.4.97":                   "organizationIdentifier",
	"0.9.2342.19200300.100.1.1":  "UID",
	"0.9.2342.19200300.100.1.25": "DC",
	"1.2.840.113549.1.9.1":       "emailAddress",
}

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// An attributeSET is a relative distinguished name. Package asn1 recognizes a set by the end of this name.
type attributeSET []attribute

// FormatName returns an encoded distinguished name in the syntax of RFC 4514, as nginx writes it, or "" if
// it is invalid. The result consists of printable ASCII characters, and differs for different names.
// pkix.Name.String is no substitute, because it reorders attributes, keeps line breaks, and loses the
// values that package asn1 cannot decode.
func FormatName(raw []byte) string {
	var names []attributeSET
	if _, err := asn1.Unmarshal(raw, &names); err != nil {
		return ""
	}
	var parts []string
	for _, name := range slices.Backward(names) {
		var attributes []string
		for _, a := range slices.Backward(name) {
			attributes = append(attributes, a.String())
		}
		parts = append(parts, strings.Join(attributes, "+"))
	}
	return strings.Join(parts, ",")
}

func (a attribute) String() string {
	name, isKnown := attributeNames[a.Type.String()]
	var value string
	if _, err := asn1.Unmarshal(a.Value.FullBytes, &value); err != nil || !isKnown {
		return fmt.Sprintf("%s=#%X", a.Type, a.Value.FullBytes)
	}
	b := []byte(name + "=")
	for i, c := range []byte(value) {
		isSpecialAtStart := i == 0 && (c == ' ' || c == '#')
		isSpecialAtEnd := i == len(value)-1 && c == ' '
		switch {
		case c < ' ' || c > '~' || isSpecialAtEnd: // the receiver of a header would trim a final space
			b = fmt.Appendf(b, `\%02X`, c)
		case isSpecialAtStart || strings.IndexByte(`,+"\<>;`, c) >= 0:
			b = append(b, '\\', c)
		default:
			b = append(b, c)
		}
	}
	return string(b)
}
