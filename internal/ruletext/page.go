package ruletext

import (
	"fmt"
	"strings"
)

// In a page, a dollar sign that is not followed by a name is literal, because pages can contain
// scripts and prices. In a header value it is an error.

// AppendPage appends the page to the given buffer, substituting the variables from v. If the escape
// function is not nil, it is used to append each value.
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
			to = escape(to, v.valueOf(&part{value: x}))
		default:
			to = append(to, v.valueOf(&part{value: x})...)
		}
	}
	return to
}

// CheckPage returns an error for the first unknown variable in page.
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

// LooksLikeHTML reports whether the first visible character of a page or body is "<".
func LooksLikeHTML(page string) bool {
	return strings.HasPrefix(strings.TrimLeft(page, "\ufeff \t\r\n"), "<")
}

// cutName splits the page around its first variable name. The returned name is empty if there is no
// dollar sign, or if the first one is literal; the returned text then includes that sign.
func cutName(page string) (text, name, rest string) {
	text, rest, found := strings.Cut(page, "$")
	if !found {
		return text, "", ""
	}
	name = leadingName(rest)
	if name == "" || ('0' <= name[0] && name[0] <= '9') {
		return page[:len(text)+1], "", strings.TrimPrefix(rest, "$")
	}
	return text, name, rest[len(name):]
}
