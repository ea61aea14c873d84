package accesslog

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
)

// An optionalField is a field that access_log.fields can add to each line.
type optionalField struct {
	name  string // the JSON key
	label string // precedes the value in the text format
	value func(n *formatter, r *Record) string
}

// optionalFields lists all optional fields in output order.
var optionalFields = []optionalField{
	{"user_agent", `user agent "`, func(_ *formatter, r *Record) string { return r.UserAgent }},
	{"referer", `referer "`, func(_ *formatter, r *Record) string { return r.Referer }},
	{"user", `user "`, func(n *formatter, r *Record) string { return cmp.Or(r.User, n.basicAuthUser(r)) }},
	{"forwarded_for", `forwarded for "`, func(_ *formatter, r *Record) string { return r.ForwardedFor }},
	{"server_name", `server name "`, func(_ *formatter, r *Record) string { return r.ServerName }},
	{"tls_version", `TLS version "`, func(_ *formatter, r *Record) string { return r.TLSVersion }},
	{"tls_cipher", `TLS cipher "`, func(_ *formatter, r *Record) string { return r.TLSCipher }},
}

// selectOptionalFields returns the fields with the given names, in output order.
func selectOptionalFields(names []string) ([]optionalField, error) {
	for _, name := range names {
		if !slices.ContainsFunc(optionalFields, func(x optionalField) bool { return x.name == name }) {
			var all []string
			for _, x := range optionalFields {
				all = append(all, x.name)
			}
			return nil, fmt.Errorf("access_log.fields: %s: must be one of %s", name, strings.Join(all, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(optionalFields), func(x optionalField) bool { return !slices.Contains(names, x.name) }), nil
}

// basicAuthUser returns the user name from Basic authentication, without the password. The result
// is valid until the next call.
func (n *formatter) basicAuthUser(r *Record) string {
	scheme, code, _ := strings.Cut(r.Authorization, " ")
	if !strings.EqualFold(scheme, "Basic") {
		return ""
	}
	n.login = append(n.login[:0], strings.Trim(code, " ")...)
	size := len(n.login)
	login, err := base64.StdEncoding.AppendDecode(n.login, n.login)
	if err != nil {
		return ""
	}
	n.login = login
	name, _, _ := strings.Cut(bytesconv.UnsafeString(login)[size:], ":")
	return name
}
