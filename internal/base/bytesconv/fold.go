package bytesconv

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
	if len(s) != len(lower) {
		return false
	}
	for i := range len(lower) {
		if lowerTable[s[i]] != lower[i] {
			return false
		}
	}
	return true
}
