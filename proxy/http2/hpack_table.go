package http2

import "github.com/quorate/quorate/internal/bytesconv"

// dynamicTable is the HPACK dynamic table (RFC 7541, section 2.3.2). The names and values of its
// entries are stored contiguously in one buffer, oldest first.
type dynamicTable struct {
	limit int // maximum size chosen by the client; at most tableSize
	size  int
	data  []byte
	list  []entry // the live entries are list[first:]
	first int
}

// An entry locates a field in dynamicTable.data. The name is followed by the value, or for a plain field
// by its whole HTTP/1.1 line. A browser's headers are thus validated and translated once per connection.
type entry struct {
	at, name, value uint16 // the offset, and the lengths of the name and the value
	plain           bool   // see isPlainField
}

const (
	tableSize        = 4096 // the default of SETTINGS_HEADER_TABLE_SIZE
	entryOverhead    = 32
	lineOverhead     = 4   // the colon, the space and CRLF
	minTableCapacity = 512 // smallest allocation for dynamicTable.data, in bytes
)

// at stores entry i, where 0 is the newest, in f. It reports whether there is such an entry.
func (t *dynamicTable) at(i int, f *decodedField) bool {
	if i >= len(t.list)-t.first {
		return false
	}
	e := t.list[len(t.list)-1-i]
	text := bytesconv.UnsafeString(t.data)[e.at:]
	if f.name, text = text[:e.name], text[e.name:]; e.plain {
		f.value = text[e.name+2:][:e.value]
		f.line = text[:e.name+e.value+lineOverhead]
	} else {
		f.value, f.line = text[:e.value], ""
	}
	return true
}

// resize sets the maximum table size and evicts the oldest entries until the rest fit.
func (t *dynamicTable) resize(limit int) {
	t.limit = limit
	t.evictTo(limit)
}

func (t *dynamicTable) evictTo(most int) {
	for t.size > most && t.first < len(t.list) {
		e := t.list[t.first]
		t.size -= int(e.name) + int(e.value) + entryOverhead
		t.first++
	}
	if t.first == len(t.list) {
		t.data = t.data[:0]
		t.list = t.list[:0]
		t.first = 0
	}
}

// add inserts an entry, evicting old entries as necessary. An entry larger than the table only
// empties it. name and value must not alias the table's buffer.
func (t *dynamicTable) add(name, value string) {
	text := len(name) + len(value)
	t.evictTo(t.limit - text - entryOverhead)
	if text+entryOverhead > t.limit {
		return
	}
	stored, plain := text, isPlainField(name, value)
	if plain {
		stored += len(name) + lineOverhead
	}
	if len(t.data)+stored > cap(t.data) || t.first > tableSize/entryOverhead {
		t.compact(stored)
	}
	t.list = append(t.list, entry{uint16(len(t.data)), uint16(len(name)), uint16(len(value)), plain})
	if t.data = append(t.data, name...); plain {
		t.data = appendPlainLine(t.data, name, value)
	} else {
		t.data = append(t.data, value...)
	}
	t.size += text + entryOverhead
}

// compact moves the live entries to the start of the buffer. The more argument is the number of
// bytes about to be added. If the buffer would then be over three quarters full, compact allocates
// a larger one.
func (t *dynamicTable) compact(more int) {
	live, from := t.data[:0], 0
	if t.first < len(t.list) {
		from = int(t.list[t.first].at)
		live = t.data[from:]
	}
	to := t.data[:0]
	if need := len(live) + more; 4*need > 3*cap(to) {
		to = make([]byte, 0, max(minTableCapacity, 2*need))
	}
	t.data = append(to, live...)
	for i, e := range t.list[t.first:] {
		e.at -= uint16(from)
		t.list[i] = e
	}
	t.list, t.first = t.list[:len(t.list)-t.first], 0
}
