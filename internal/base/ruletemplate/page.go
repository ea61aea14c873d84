package ruletemplate

import (
	"fmt"
	"strings"
)

// Pages have scripts and prices. So a dollar sign in them stays if no name follows it, unlike in headers.

// AppendPage appends the text of a page with the values of a request. escape appends a value; nil: it is
// appended as it is.
func AppendPage(to []byte, page string, v *Values, escape func(to []byte, value string) []byte) []byte {
	for page != "" {
		var text, name string
		text, name, page = cutName(page)
		to = append(to, text...)
		switch x, known := variables[name]; {
		case name == "":
		case !known:
			to = append(append(to, '$'), name...)
		case escape != nil:
			to = escape(to, v.of(x))
		default:
			to = append(to, v.of(x)...)
		}
	}
	return to
}

// CheckPage names the first variable in a page that does not exist; nil: all do.
func CheckPage(page string) error {
	for page != "" {
		var name string
		_, name, page = cutName(page)
		if _, known := variables[name]; name != "" && !known {
			return fmt.Errorf("unknown variable $%s: use $client_ip, $scheme, $host or $request_id, or $$ for a literal dollar sign", name)
		}
	}
	return nil
}

// cutName returns what stands before the first name in a page, the name, and what follows. The name is "" at
// the end of the page, and behind a dollar sign that stays.
func cutName(page string) (text, name, rest string) {
	text, rest, found := strings.Cut(page, "$")
	if !found {
		return text, "", ""
	}
	name = rest[:len(rest)-len(strings.TrimLeft(rest, letters))]
	if name == "" || '0' <= name[0] && name[0] <= '9' {
		return page[:len(text)+1], "", strings.TrimPrefix(rest, "$")
	}
	return text, name, rest[len(name):]
}
