package http2

// table is the dynamic table of HPACK (RFC 7541, section 2.3.2). The texts of its entries lie one behind the
// other in one buffer, the oldest first.
type table struct {
	limit int // what the client has chosen; at most tableSize
	size  int
	data  []byte
	list  []entry // from first on
	first int
}

type entry struct{ at, name, value uint16 } // a place in data, and two lengths

const (
	tableSize     = 4096 // the default of SETTINGS_HEADER_TABLE_SIZE
	entryOverhead = 32
	tableLeast    = 512 // bytes of data that are allocated first
)

// at returns an entry; 0 is the newest.
func (t *table) at(i int) (name, value []byte, ok bool) {
	if i >= len(t.list)-t.first {
		return nil, nil, false
	}
	e := t.list[len(t.list)-1-i]
	middle := e.at + e.name
	return t.data[e.at:middle], t.data[middle : middle+e.value], true
}

// resize drops the oldest entries until the others need at most limit.
func (t *table) resize(limit int) {
	t.limit = limit
	t.shrink(limit)
}

func (t *table) shrink(most int) {
	for t.size > most && t.first < len(t.list) {
		e := t.list[t.first]
		t.size -= int(e.name) + int(e.value) + entryOverhead
		t.first++
	}
	if t.first == len(t.list) {
		t.data, t.list, t.first = t.data[:0], t.list[:0], 0
	}
}

// add makes room and adds an entry. One that is larger than the table only empties it. The texts must not lie
// in the table.
func (t *table) add(name, value []byte) {
	text := len(name) + len(value)
	t.shrink(t.limit - text - entryOverhead)
	if text+entryOverhead > t.limit {
		return
	}
	if len(t.data)+text > cap(t.data) || t.first > tableSize/entryOverhead {
		t.compact(text)
	}
	t.list = append(t.list, entry{uint16(len(t.data)), uint16(len(name)), uint16(len(value))})
	t.data = append(append(t.data, name...), value...)
	t.size += text + entryOverhead
}

// compact moves the entries to the beginning of the buffer. If they need most of it, they get a larger one.
func (t *table) compact(more int) {
	live, from := t.data[:0], 0
	if t.first < len(t.list) {
		from = int(t.list[t.first].at)
		live = t.data[from:]
	}
	to := t.data[:0]
	if need := len(live) + more; 4*need > 3*cap(to) {
		to = make([]byte, 0, max(tableLeast, 2*need))
	}
	t.data = append(to, live...)
	for i, e := range t.list[t.first:] {
		e.at -= uint16(from)
		t.list[i] = e
	}
	t.list, t.first = t.list[:len(t.list)-t.first], 0
}
