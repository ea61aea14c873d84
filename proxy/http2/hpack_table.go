package http2

// dynamicTable is the HPACK dynamic table (RFC 7541, section 2.3.2). The names and values of its
// entries are stored contiguously in one buffer, oldest first.
type dynamicTable struct {
	limit int // maximum size chosen by the client; at most tableSize
	size  int
	data  []byte
	list  []entry // the live entries are list[first:]
	first int
}

type entry struct{ at, name, value uint16 } // the entry's offset in dynamicTable.data, and its name and value lengths

const (
	tableSize        = 4096 // the default of SETTINGS_HEADER_TABLE_SIZE
	entryOverhead    = 32
	minTableCapacity = 512 // smallest allocation for dynamicTable.data, in bytes
)

// at returns entry i, where 0 is the newest.
func (t *dynamicTable) at(i int) (name, value []byte, ok bool) {
	if i >= len(t.list)-t.first {
		return nil, nil, false
	}
	e := t.list[len(t.list)-1-i]
	middle := e.at + e.name
	return t.data[e.at:middle], t.data[middle : middle+e.value], true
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
		t.data, t.list, t.first = t.data[:0], t.list[:0], 0
	}
}

// add inserts an entry, evicting old entries as necessary. An entry larger than the table only
// empties it. name and value must not alias the table's buffer.
func (t *dynamicTable) add(name, value []byte) {
	text := len(name) + len(value)
	t.evictTo(t.limit - text - entryOverhead)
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
