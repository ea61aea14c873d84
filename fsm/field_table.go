package fsm

import "iter"

// table says all that is done with the fields of a record R, one line for each field. It
// replaces functions that each list all fields, one of which may lack a new field.
type table[R any] []line[R]

// line is all that is done with one field.
type line[R any] struct {
	key    string
	write  func(*writer, *R)
	read   func(*reader, *R)
	check  func(*R) string // what is wrong with the value, "" if nothing is
	text   func(*R) string // for people
	same   func(a, b *R) bool
	size   func(*R) int // what it adds to the size of a command
	reset  func(*R)     // sets the default
	own    func(*R)     // copies what the value points to
	rename func(Names, *R)

	group table[R] // lines that are one array in the log; all above is nil then

	// Of a group that is made by later:
	since uint16
	none  *R // has no value in it
}

// later makes the last line of a table: a group of fields that a later schema version has brought. The
// log has the group only if one of its fields has a value. So what older programs know is written as
// they write it.
func later[R any](version uint16, group table[R]) line[R] {
	return line[R]{group: group, since: version, none: new(R)}
}

// kind is what is done with values of one type. A func that is nil has nothing to do.
type kind[T any] struct {
	write  func(*writer, T)
	read   func(*reader) T
	text   func(T) string
	same   func(a, b T) bool // nil: values are the same if their texts are
	size   func(T) int
	clone  func(T) T
	rename func(Names, T) T
}

// field makes the line of the field that at gives. wrong says what is wrong with a value; nil
// means that every value is right.
func field[R, T any](key string, at func(*R) *T, k kind[T], first T, wrong func(T) string) line[R] {
	l := line[R]{
		key:    key,
		write:  func(w *writer, r *R) { k.write(w, *at(r)) },
		read:   func(in *reader, r *R) { *at(r) = k.read(in) },
		check:  func(*R) string { return "" },
		text:   func(r *R) string { return k.text(*at(r)) },
		size:   func(*R) int { return 0 },
		reset:  func(r *R) { *at(r) = first },
		own:    func(*R) {},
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
		l.own = func(r *R) { *at(r) = k.clone(*at(r)) }
	}
	if k.rename != nil {
		l.rename = func(n Names, r *R) { *at(r) = k.rename(n, *at(r)) }
	}
	return l
}

// fields are the lines of t, those of its groups too.
func (t table[R]) fields() iter.Seq[*line[R]] {
	return func(yield func(*line[R]) bool) {
		for i := range t {
			if t[i].group == nil {
				if !yield(&t[i]) {
					return
				}
				continue
			}
			for l := range t[i].group.fields() {
				if !yield(l) {
					return
				}
			}
		}
	}
}

func (t table[R]) write(w *writer, r *R) {
	if last := &t[len(t)-1]; last.since > 0 && last.group.same(r, last.none) {
		t = t[:len(t)-1]
	}
	w.array(len(t))
	for i := range t {
		if t[i].group != nil {
			t[i].group.write(w, r)
		} else {
			t[i].write(w, r)
		}
	}
}

func (t table[R]) read(in *reader, r *R) {
	if last := len(t) - 1; t[last].since == 0 {
		in.array(len(t))
	} else if !in.arrayMore(last) {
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

// newer gives the key of the first value that the log cannot have in a schema version, "" if there is
// none.
func (t table[R]) newer(r *R, version uint16) string {
	last := &t[len(t)-1]
	switch {
	case last.since == 0:
		return ""
	case last.since <= version:
		return last.group.newer(r, version) // the group can end with a group of a later version
	}
	for l := range last.group.fields() {
		if !l.same(r, last.none) {
			return l.key
		}
	}
	return ""
}

// defaults gives a record of defaults.
func (t table[R]) defaults() (r R) {
	for l := range t.fields() {
		l.reset(&r)
	}
	return r
}

// check gives what is wrong with the first value that is wrong, "" if none is.
func (t table[R]) check(r *R) string {
	for l := range t.fields() {
		if mess := l.check(r); mess != "" {
			return mess
		}
	}
	return ""
}

func (t table[R]) checkAll(list []R) string {
	for i := range list {
		if mess := t.check(&list[i]); mess != "" {
			return mess
		}
	}
	return ""
}

// clone copies r down to the last slice and pointer.
func (t table[R]) clone(r *R) R {
	c := *r
	for l := range t.fields() {
		l.own(&c)
	}
	return c
}

func (t table[R]) renamed(r *R, n Names) R {
	c := t.clone(r)
	for l := range t.fields() {
		l.rename(n, &c)
	}
	return c
}

func (t table[R]) same(a, b *R) bool {
	for l := range t.fields() {
		if !l.same(a, b) {
			return false
		}
	}
	return true
}

func (t table[R]) size(r *R) (n int) {
	for l := range t.fields() {
		n += l.size(r)
	}
	return n
}
