package fsm

import (
	"iter"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A fieldTable describes the fields of a record type R, one fieldSpec per field. Encoding,
// validation, comparison and copying all iterate over the table, so none of them can miss a new
// field.
type fieldTable[R any] []fieldSpec[R]

// A fieldSpec holds the operations on one field of R.
type fieldSpec[R any] struct {
	key      string
	write    func(*canonical.Writer, *R)
	read     func(*canonical.Reader, *R)
	check    func(*R) string // returns why the value is invalid, or ""
	text     func(*R) string // formats the value for display
	same     func(a, b *R) bool
	size     func(*R) int // returns the value's contribution to the size of a command
	reset    func(*R)     // sets the default
	deepCopy func(*R)     // replaces the value with a deep copy; nil if it has no references
	rename   func(Names, *R)

	group fieldTable[R] // if set, this spec is a group of fields, encoded as a nested array; the fields above are unset

	// Set only for a group created by sinceSchema: the schema version that introduced the group.
	since uint16
	zero  *R // a zero R; the group is unused if all of its fields equal those of this value
}

// sinceSchema returns a group of fields that were introduced in the given schema version. The group
// must be the last element of its table. It is encoded only if one of its fields is set, so a
// record that uses only older fields has the same encoding as in older binaries.
func sinceSchema[R any](version uint16, group fieldTable[R]) fieldSpec[R] {
	return fieldSpec[R]{group: group, since: version, zero: new(R)}
}

// A fieldCodec holds the operations on values of type T. The functions same, size, clone and rename
// are optional.
type fieldCodec[T any] struct {
	write  func(*canonical.Writer, T)
	read   func(*canonical.Reader) T
	text   func(T) string
	same   func(a, b T) bool // if nil, values are compared by their text
	size   func(T) int
	clone  func(T) T
	rename func(Names, T) T
}

// newField returns the fieldSpec for one field of R. Its arguments after the key are: a function
// that returns a pointer to the field, the codec, the default value, and a validator. The validator
// returns why a value is invalid, or ""; a nil validator accepts every value.
func newField[R, T any](key string, at func(*R) *T, k fieldCodec[T], first T, wrong func(T) string) fieldSpec[R] {
	l := fieldSpec[R]{
		key:    key,
		write:  func(w *canonical.Writer, r *R) { k.write(w, *at(r)) },
		read:   func(in *canonical.Reader, r *R) { *at(r) = k.read(in) },
		check:  func(*R) string { return "" },
		text:   func(r *R) string { return k.text(*at(r)) },
		size:   func(*R) int { return 0 },
		reset:  func(r *R) { *at(r) = first },
		rename: func(Names, *R) {},
	}
	l.same = func(a, b *R) bool { return l.text(a) == l.text(b) }
	if wrong != nil {
		l.check = func(r *R) string { return wrong(*at(r)) }
	}
	if k.same != nil {
		l.same = func(a, b *R) bool { return k.same(*at(a), *at(b)) }
	}
	if k.size != nil {
		l.size = func(r *R) int { return k.size(*at(r)) }
	}
	if k.clone != nil {
		l.deepCopy = func(r *R) { *at(r) = k.clone(*at(r)) }
	}
	if k.rename != nil {
		l.rename = func(n Names, r *R) { *at(r) = k.rename(n, *at(r)) }
	}
	return l
}

// fields yields the fields of t, including those in nested groups.
func (t fieldTable[R]) fields() iter.Seq[*fieldSpec[R]] {
	return func(yield func(*fieldSpec[R]) bool) { t.yieldFields(yield) }
}

// yieldFields reports whether the iteration continues. Nested iterators would allocate for every record.
func (t fieldTable[R]) yieldFields(yield func(*fieldSpec[R]) bool) bool {
	for i := range t {
		if (t[i].group == nil && !yield(&t[i])) || !t[i].group.yieldFields(yield) {
			return false
		}
	}
	return true
}

func (t fieldTable[R]) write(w *canonical.Writer, r *R) {
	if last := &t[len(t)-1]; last.since > 0 && last.group.same(r, last.zero) {
		t = t[:len(t)-1]
	}
	w.Array(len(t))
	for i := range t {
		if t[i].group != nil {
			t[i].group.write(w, r)
		} else {
			t[i].write(w, r)
		}
	}
}

func (t fieldTable[R]) read(in *canonical.Reader, r *R) {
	if last := len(t) - 1; t[last].since == 0 {
		in.Array(len(t))
	} else if !in.ArrayWithOptional(last) {
		t = t[:last]
	}
	for i := range t {
		if t[i].group != nil {
			t[i].group.read(in, r)
		} else {
			t[i].read(in, r)
		}
	}
}

// unsupportedField returns the key of the first field that is set in r but requires a later schema
// version than the given one, or "" if there is none.
func (t fieldTable[R]) unsupportedField(r *R, version uint16) string {
	last := &t[len(t)-1]
	switch {
	case last.since == 0:
		return ""
	case last.since <= version:
		return last.group.unsupportedField(r, version) // recurse, because the group can contain a group of a later version
	}
	for l := range last.group.fields() {
		if !l.same(r, last.zero) {
			return l.key
		}
	}
	return ""
}

// defaults returns a record in which every field has its default value.
func (t fieldTable[R]) defaults() (r R) {
	for l := range t.fields() {
		l.reset(&r)
	}
	return r
}

// check returns the error text for the first invalid field of r, or "" if all are valid.
func (t fieldTable[R]) check(r *R) string {
	for l := range t.fields() {
		if mess := l.check(r); mess != "" {
			return mess
		}
	}
	return ""
}

func (t fieldTable[R]) checkAll(list []R) string {
	for i := range list {
		if mess := t.check(&list[i]); mess != "" {
			return mess
		}
	}
	return ""
}

// clone returns a deep copy of r.
func (t fieldTable[R]) clone(r *R) R {
	c := *r
	t.deepCopy(&c)
	return c
}

// deepCopy replaces the values in r with deep copies. Like same, it runs many times for each rule of a
// change, so it avoids the cost of the iterator.
func (t fieldTable[R]) deepCopy(r *R) {
	for i := range t {
		if t[i].group != nil {
			t[i].group.deepCopy(r)
		} else if t[i].deepCopy != nil {
			t[i].deepCopy(r)
		}
	}
}

func (t fieldTable[R]) withPseudonyms(r *R, n Names) R {
	c := t.clone(r)
	for l := range t.fields() {
		l.rename(n, &c)
	}
	return c
}

func (t fieldTable[R]) same(a, b *R) bool {
	for i := range t {
		l := &t[i]
		var isSame bool
		if l.group != nil {
			isSame = l.group.same(a, b)
		} else {
			isSame = l.same(a, b)
		}
		if !isSame {
			return false
		}
	}
	return true
}

func (t fieldTable[R]) size(r *R) (n int) {
	for l := range t.fields() {
		n += l.size(r)
	}
	return n
}

// changesAny reports whether edit would change a record in list.
func (t fieldTable[R]) changesAny(list []R, edit func(*R)) bool {
	var scratch R
	for i := range list {
		scratch = list[i]
		t.deepCopy(&scratch)
		edit(&scratch)
		if !t.same(&scratch, &list[i]) {
			return true
		}
	}
	return false
}
