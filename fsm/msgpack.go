package fsm

import (
	"errors"
	"fmt"
	"sync"

	"github.com/vmihailenco/msgpack/v5"
)

// The canonical encoding is a subset of msgpack in which each value has exactly one representation,
// because the bytes are hashed. Records are arrays with a fixed field order, integers have their
// shortest form, times are Unix milliseconds and strings are stored as received. Maps and floats
// are not used.

// A writer appends canonically encoded values to a buffer. It is hand-written for speed: every
// change to a worker encodes the whole record for the hash, which would take a third of Apply's
// time with the msgpack package.
type writer struct{ b []byte }

// number appends a type code and the low-order bytes of v in big-endian order.
func (w *writer) number(code byte, bytes int, v int64) {
	w.b = append(w.b, code)
	for shift := 8 * (bytes - 1); shift >= 0; shift -= 8 {
		w.b = append(w.b, byte(v>>shift))
	}
}

func (w *writer) array(n int) {
	switch {
	case n < 16:
		w.b = append(w.b, 0x90|byte(n))
	case n < 1<<16:
		w.number(0xdc, 2, int64(n))
	default:
		w.number(0xdd, 4, int64(n))
	}
}

// arrayWithOptional starts an array of n elements, or of n+1 elements if the more argument is true.
// The extra element is a field from a later schema version, which is encoded only when it is set.
func (w *writer) arrayWithOptional(n int, more bool) {
	if more {
		n++
	}
	w.array(n)
}

func (w *writer) int(v int64) {
	switch {
	case -32 <= v && v < 1<<7:
		w.b = append(w.b, byte(v))
	case 0 <= v && v < 1<<8:
		w.number(0xcc, 1, v)
	case 0 <= v && v < 1<<16:
		w.number(0xcd, 2, v)
	case 0 <= v && v < 1<<32:
		w.number(0xce, 4, v)
	case 0 <= v:
		w.number(0xcf, 8, v)
	case -1<<7 <= v:
		w.number(0xd0, 1, v)
	case -1<<15 <= v:
		w.number(0xd1, 2, v)
	case -1<<31 <= v:
		w.number(0xd2, 4, v)
	default:
		w.number(0xd3, 8, v)
	}
}

func (w *writer) bool(v bool) {
	if v {
		w.b = append(w.b, 0xc3)
	} else {
		w.b = append(w.b, 0xc2)
	}
}

func (w *writer) str(v string) {
	switch n := len(v); {
	case n < 32:
		w.b = append(w.b, 0xa0|byte(n))
	case n < 1<<8:
		w.number(0xd9, 1, int64(n))
	case n < 1<<16:
		w.number(0xda, 2, int64(n))
	default:
		w.number(0xdb, 4, int64(n))
	}
	w.b = append(w.b, v...)
}

// id appends a CommandID as a binary value.
func (w *writer) id(v CommandID) {
	w.number(0xc4, 1, int64(len(v)))
	w.b = append(w.b, v[:]...)
}

func (w *writer) null() { w.b = append(w.b, 0xc0) }

func (w *writer) optBool(v *bool) {
	if v == nil {
		w.null()
		return
	}
	w.bool(*v)
}

func writeOpt[T int | int64](w *writer, v *T) {
	if v == nil {
		w.null()
		return
	}
	w.int(int64(*v))
}

func writeStrings[S ~string](w *writer, list []S) {
	w.array(len(list))
	for _, s := range list {
		w.str(string(s))
	}
}

// A reader decodes the output of a writer. After the first error, its methods return zero values.
type reader struct {
	d     *msgpack.Decoder
	names *internCache // if nil, strings are not interned
	err   error
}

// An internCache holds recently decoded short strings. Thousands of workers share the same
// application names and settings, so interning saves memory and speeds up reading and comparing
// those strings.
type internCache struct {
	recent [1024]string
	b      [31]byte
}

// internCachePool lets a decoded entry reuse the strings of earlier entries. Reuse does not affect
// the decoded values.
var internCachePool = sync.Pool{New: func() any { return new(internCache) }}

// intern returns the first n bytes of s.b as a string, reusing a cached string if possible.
func (s *internCache) intern(n int) string {
	hash := uint32(n)
	for _, c := range s.b[:n] {
		hash = (hash ^ uint32(c)) * 0x01000193
	}
	at := &s.recent[(hash^hash>>16)%uint32(len(s.recent))]
	if *at != string(s.b[:n]) {
		*at = string(s.b[:n])
	}
	return *at
}

var errNotCanonical = errors.New("not in canonical form")

// array reads an array header and fails unless the array has n elements.
func (r *reader) array(n int) {
	if got := r.arrayLen(); r.err == nil && got != n {
		r.err = fmt.Errorf("array has %d elements, expected %d: %w", got, n, errNotCanonical)
	}
}

// arrayWithOptional reads the header of an array of n or n+1 elements, and reports whether the
// optional last element is present.
func (r *reader) arrayWithOptional(n int) (more bool) { return r.arrayWithUpTo(n, 1) > 0 }

// arrayWithUpTo reads the header of an array with n required elements and some optional ones, and
// returns how many of the latter are present.
func (r *reader) arrayWithUpTo(n, optional int) int {
	got := r.arrayLen()
	if r.err == nil && (got < n || got > n+optional) {
		r.err = fmt.Errorf("array has %d elements, expected %d to %d: %w", got, n, n+optional, errNotCanonical)
	}
	return got - n
}

// arrayLen reads an array header and returns the number of elements.
func (r *reader) arrayLen() int {
	if r.err != nil {
		return 0
	}
	n, err := r.d.DecodeArrayLen()
	if err == nil && n < 0 {
		err = fmt.Errorf("found nil, expected a list: %w", errNotCanonical)
	}
	if err != nil {
		r.err = err
		return 0
	}
	return n
}

func (r *reader) int() int64 {
	if r.err != nil {
		return 0
	}
	v, err := r.d.DecodeInt64()
	r.err = err
	return v
}

// boundedInt reads an integer and fails if it is negative or greater than the most argument.
func (r *reader) boundedInt(most int64) int64 {
	v := r.int()
	if r.err == nil && (v < 0 || v > most) {
		r.err = fmt.Errorf("value %d exceeds %d: %w", v, most, errNotCanonical)
		return 0
	}
	return v
}

func (r *reader) bool() bool {
	if r.err != nil {
		return false
	}
	v, err := r.d.DecodeBool()
	r.err = err
	return v
}

func (r *reader) str() string {
	if r.err != nil {
		return ""
	}
	v, err := r.d.DecodeString()
	r.err = err
	return v
}

// internedStr is like str, but interns the result. It is for values that many records share.
func (r *reader) internedStr() string {
	if r.err != nil || r.names == nil {
		return r.str()
	}
	code, err := r.d.PeekCode()
	if err != nil || code < 0xa0 || code > 0xbf { // longer than 31 bytes, or not a string
		return r.str()
	}
	n, err := r.d.DecodeBytesLen()
	if err == nil {
		err = r.d.ReadFull(r.names.b[:n])
	}
	if err != nil {
		r.err = err
		return ""
	}
	return r.names.intern(n)
}

// bytes reads a binary value into b, and fails unless the value has exactly len(b) bytes.
func (r *reader) bytes(b []byte) {
	if r.err != nil {
		return
	}
	n, err := r.d.DecodeBytesLen()
	if err == nil && n != len(b) {
		err = fmt.Errorf("found %d bytes, expected %d: %w", n, len(b), errNotCanonical)
	}
	if err == nil {
		err = r.d.ReadFull(b)
	}
	r.err = err
}

// skipNil consumes the next value if it is nil, and reports whether it was.
func (r *reader) skipNil() bool {
	if r.err != nil {
		return false
	}
	code, err := r.d.PeekCode()
	if err != nil {
		r.err = err
		return false
	}
	const nilCode = 0xc0
	if code != nilCode {
		return false
	}
	r.err = r.d.DecodeNil()
	return true
}

func (r *reader) optBool() *bool {
	if r.skipNil() || r.err != nil {
		return nil
	}
	v := r.bool()
	return &v
}

func readOpt[T int | int64](r *reader) *T {
	if r.skipNil() || r.err != nil {
		return nil
	}
	v := T(r.int())
	return &v
}

// readList reads an array, and returns nil if it is empty. The slice grows as elements are decoded,
// because corrupt input can claim any length.
func readList[T any](r *reader, element func() T) []T {
	n := r.arrayLen()
	if n == 0 || r.err != nil {
		return nil
	}
	out := make([]T, 0, min(n, 256))
	for range n {
		v := element()
		if r.err != nil {
			return nil
		}
		out = append(out, v)
	}
	return out
}

func readStrings[S ~string](r *reader) []S {
	return readList(r, func() S { return S(r.internedStr()) })
}
