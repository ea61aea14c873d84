// Package canonical implements the encoding of entries and records. It is a subset of msgpack in which
// each value has exactly one representation, because the bytes are hashed. Records are arrays with a
// fixed field order, integers have their shortest form, times are Unix milliseconds and strings are
// stored as received. Maps and floats are not used.
package canonical

import (
	"bytes"
	"errors"
	"fmt"
	"sync"

	"github.com/vmihailenco/msgpack/v5"
)

// A Writer appends canonically encoded values to a buffer. It is hand-written for speed: every
// change to a worker encodes the whole record for the hash, which would take a third of Apply's
// time with the msgpack package.
type Writer struct{ Buffer []byte }

// number appends a type code and the low-order bytes of v in big-endian order.
func (w *Writer) number(code byte, bytes int, v int64) {
	w.Buffer = append(w.Buffer, code)
	for shift := 8 * (bytes - 1); shift >= 0; shift -= 8 {
		w.Buffer = append(w.Buffer, byte(v>>shift))
	}
}

// Array starts an array of n elements.
func (w *Writer) Array(n int) {
	switch {
	case n < 16:
		w.Buffer = append(w.Buffer, 0x90|byte(n))
	case n < 1<<16:
		w.number(0xdc, 2, int64(n))
	default:
		w.number(0xdd, 4, int64(n))
	}
}

// ArrayWithOptional starts an array of n elements, or of n+1 elements if the more argument is true.
// The extra element is a field from a later schema version, which is encoded only when it is set.
func (w *Writer) ArrayWithOptional(n int, more bool) {
	if more {
		n++
	}
	w.Array(n)
}

// Int appends an integer in its shortest form.
func (w *Writer) Int(v int64) {
	switch {
	case -32 <= v && v < 1<<7:
		w.Buffer = append(w.Buffer, byte(v))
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

// Bool appends a boolean.
func (w *Writer) Bool(v bool) {
	if v {
		w.Buffer = append(w.Buffer, 0xc3)
	} else {
		w.Buffer = append(w.Buffer, 0xc2)
	}
}

// Str appends a string.
func (w *Writer) Str(v string) {
	switch n := len(v); {
	case n < 32:
		w.Buffer = append(w.Buffer, 0xa0|byte(n))
	case n < 1<<8:
		w.number(0xd9, 1, int64(n))
	case n < 1<<16:
		w.number(0xda, 2, int64(n))
	default:
		w.number(0xdb, 4, int64(n))
	}
	w.Buffer = append(w.Buffer, v...)
}

// ID appends an identifier as a binary value.
func (w *Writer) ID(v [16]byte) {
	w.number(0xc4, 1, int64(len(v)))
	w.Buffer = append(w.Buffer, v[:]...)
}

// Null appends nil.
func (w *Writer) Null() { w.Buffer = append(w.Buffer, 0xc0) }

// OptBool appends a boolean or nil.
func (w *Writer) OptBool(v *bool) {
	if v == nil {
		w.Null()
		return
	}
	w.Bool(*v)
}

// WriteOpt appends an integer or nil.
func WriteOpt[T int | int64](w *Writer, v *T) {
	if v == nil {
		w.Null()
		return
	}
	w.Int(int64(*v))
}

// WriteStrings appends an array of strings.
func WriteStrings[S ~string](w *Writer, list []S) {
	w.Array(len(list))
	for _, s := range list {
		w.Str(string(s))
	}
}

// A Reader decodes the output of a Writer. After the first error, its methods return zero values.
type Reader struct {
	d     *msgpack.Decoder
	names *internCache // if nil, strings are not interned
	Err   error
}

// NewReader returns a reader that continues with the input of d.
func NewReader(d *msgpack.Decoder) *Reader { return &Reader{d: d} }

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

// ErrNotCanonical is the error for input that no Writer produces.
var ErrNotCanonical = errors.New("not in canonical form")

// Array reads an array header and fails unless the array has n elements.
func (r *Reader) Array(n int) {
	if got := r.ArrayLen(); r.Err == nil && got != n {
		r.Err = fmt.Errorf("array has %d elements, expected %d: %w", got, n, ErrNotCanonical)
	}
}

// ArrayWithOptional reads the header of an array of n or n+1 elements, and reports whether the
// optional last element is present.
func (r *Reader) ArrayWithOptional(n int) (more bool) { return r.ArrayWithUpTo(n, 1) > 0 }

// ArrayWithUpTo reads the header of an array with n required elements and some optional ones, and
// returns how many of the latter are present.
func (r *Reader) ArrayWithUpTo(n, optional int) int {
	got := r.ArrayLen()
	if r.Err == nil && (got < n || got > n+optional) {
		r.Err = fmt.Errorf("array has %d elements, expected %d to %d: %w", got, n, n+optional, ErrNotCanonical)
	}
	return got - n
}

// ArrayLen reads an array header and returns the number of elements.
func (r *Reader) ArrayLen() int {
	if r.Err != nil {
		return 0
	}
	n, err := r.d.DecodeArrayLen()
	if err == nil && n < 0 {
		err = fmt.Errorf("found nil, expected a list: %w", ErrNotCanonical)
	}
	if err != nil {
		r.Err = err
		return 0
	}
	return n
}

// Int reads an integer.
func (r *Reader) Int() int64 {
	if r.Err != nil {
		return 0
	}
	v, err := r.d.DecodeInt64()
	r.Err = err
	return v
}

// BoundedInt reads an integer and fails if it is negative or greater than the most argument.
func (r *Reader) BoundedInt(most int64) int64 {
	v := r.Int()
	if r.Err == nil && (v < 0 || v > most) {
		r.Err = fmt.Errorf("value %d exceeds %d: %w", v, most, ErrNotCanonical)
		return 0
	}
	return v
}

// Bool reads a boolean.
func (r *Reader) Bool() bool {
	if r.Err != nil {
		return false
	}
	v, err := r.d.DecodeBool()
	r.Err = err
	return v
}

// Str reads a string.
func (r *Reader) Str() string {
	if r.Err != nil {
		return ""
	}
	v, err := r.d.DecodeString()
	r.Err = err
	return v
}

// InternedStr is like Str, but interns the result. It is for values that many records share.
func (r *Reader) InternedStr() string {
	if r.Err != nil || r.names == nil {
		return r.Str()
	}
	code, err := r.d.PeekCode()
	if err != nil || code < 0xa0 || code > 0xbf { // longer than 31 bytes, or not a string
		return r.Str()
	}
	n, err := r.d.DecodeBytesLen()
	if err == nil {
		err = r.d.ReadFull(r.names.b[:n])
	}
	if err != nil {
		r.Err = err
		return ""
	}
	return r.names.intern(n)
}

// Bytes reads a binary value into b, and fails unless the value has exactly len(b) bytes.
func (r *Reader) Bytes(b []byte) {
	if r.Err != nil {
		return
	}
	n, err := r.d.DecodeBytesLen()
	if err == nil && n != len(b) {
		err = fmt.Errorf("found %d bytes, expected %d: %w", n, len(b), ErrNotCanonical)
	}
	if err == nil {
		err = r.d.ReadFull(b)
	}
	r.Err = err
}

// SkipNil consumes the next value if it is nil, and reports whether it was.
func (r *Reader) SkipNil() bool {
	if r.Err != nil {
		return false
	}
	code, err := r.d.PeekCode()
	if err != nil {
		r.Err = err
		return false
	}
	const nilCode = 0xc0
	if code != nilCode {
		return false
	}
	r.Err = r.d.DecodeNil()
	return true
}

// OptBool reads a boolean or nil.
func (r *Reader) OptBool() *bool {
	if r.SkipNil() || r.Err != nil {
		return nil
	}
	v := r.Bool()
	return &v
}

// ReadOpt reads an integer or nil.
func ReadOpt[T int | int64](r *Reader) *T {
	if r.SkipNil() || r.Err != nil {
		return nil
	}
	v := T(r.Int())
	return &v
}

// ReadList reads an array, and returns nil if it is empty. The slice grows as elements are decoded,
// because corrupt input can claim any length.
func ReadList[T any](r *Reader, element func() T) []T {
	n := r.ArrayLen()
	if n == 0 || r.Err != nil {
		return nil
	}
	out := make([]T, 0, min(n, 256))
	for range n {
		v := element()
		if r.Err != nil {
			return nil
		}
		out = append(out, v)
	}
	return out
}

// ReadStrings reads an array of strings, and interns them.
func ReadStrings[S ~string](r *Reader) []S {
	return ReadList(r, func() S { return S(r.InternedStr()) })
}

// DecodeExactly calls read to decode one value, and fails unless that consumes all of b.
func DecodeExactly(b []byte, read func(*Reader)) error {
	in := bytes.NewReader(b)
	d := msgpack.GetDecoder()
	defer msgpack.PutDecoder(d)
	d.Reset(in)
	r := Reader{d: d, names: internCachePool.Get().(*internCache)}
	defer internCachePool.Put(r.names)
	read(&r)
	if r.Err == nil && in.Len() > 0 {
		r.Err = fmt.Errorf("%d trailing bytes: %w", in.Len(), ErrNotCanonical)
	}
	return r.Err
}
