package forwarded

import (
	"strings"

	"github.com/quorate/quorate/proxy/http1"
)

// listReader iterates from right to left over the list elements of all headers with one name.
type listReader struct {
	r    *request
	id   http1.Name
	line int    // index in r.fields of the header being read
	rest string // unread (left) part of that header's value
}

func (r *request) newListReader(id http1.Name) listReader {
	return listReader{r: r, id: id, line: len(r.fields)}
}

// advance skips empty elements (RFC 9110, section 5.6.1.2) and reports whether another element is left.
func (e *listReader) advance() bool {
	for {
		if e.rest = strings.TrimRight(e.rest, " \t,"); e.rest != "" {
			return true
		}
		if e.line--; e.line < 0 {
			return false
		}
		if f := &e.r.fields[e.line]; f.ID == e.id {
			e.rest = e.r.fieldValue(f)
		}
	}
}

// previous returns the next element to the left in an X-Forwarded header. These headers have no quoting.
func (e *listReader) previous() (item string, ok bool) {
	if !e.advance() {
		return "", false
	}
	start := strings.LastIndexByte(e.rest, ',') + 1
	e.rest, item = e.rest[:start], e.rest[start:]
	return strings.TrimLeft(item, " \t"), true
}
