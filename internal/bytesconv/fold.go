package bytesconv

import "encoding/binary"

const ones = 0x0101010101010101

// lowerTable maps each byte to its ASCII lower-case form. It is read-only after initialization.
var lowerTable = func() (table [256]byte) {
	for c := range table {
		table[c] = byte(c)
		if 'A' <= c && c <= 'Z' {
			table[c] += 'a' - 'A'
		}
	}
	return table
}()

// ToLower returns the lower-case form of an ASCII letter, and any other byte unchanged.
func ToLower(c byte) byte { return lowerTable[c] }

// EqualFold reports whether a and b are equal, ignoring ASCII case. Unlike strings.EqualFold it does
// not apply Unicode folding, under which the Kelvin sign would match the "k" of a protocol token.
func EqualFold[T ~string | ~[]byte](a, b T) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if lowerTable[a[i]] != lowerTable[b[i]] {
			return false
		}
	}
	return true
}

// EqualLower is a faster EqualFold for comparing s with a string that is already in lower case.
func EqualLower[T ~string | ~[]byte](s T, lower string) bool {
	return len(s) == len(lower) && equalLower(UnsafeBytes(s), UnsafeBytes(lower))
}

func equalLower(s, lower []byte) bool {
	if len(s) < 8 {
		for i, c := range lower[:len(s)] {
			if lowerTable[s[i]] != c {
				return false
			}
		}
		return true
	}
	last := len(s) - 8
	for i := 0; i < last; i += 8 {
		if lowerWord(s[i:]) != binary.LittleEndian.Uint64(lower[i:]) {
			return false
		}
	}
	return lowerWord(s[last:]) == binary.LittleEndian.Uint64(lower[last:])
}

// LowerInPlace converts the ASCII letters in b to lower case.
func LowerInPlace(b []byte) {
	for ; len(b) >= 8; b = b[8:] {
		binary.LittleEndian.PutUint64(b, lowerWord(b))
	}
	for i, c := range b {
		b[i] = lowerTable[c]
	}
}

// lowerWord returns the first eight bytes of b in lower case.
func lowerWord(b []byte) uint64 {
	x := binary.LittleEndian.Uint64(b)
	low := x & (0x7f * ones) // without the high bits, no addition carries into the next byte
	upper := (low + (0x80-'A')*ones) &^ (low + (0x7f-'Z')*ones) &^ x & (0x80 * ones)
	return x | upper>>2
}
