// Package maputil has what the standard package maps lacks.
package maputil

import "maps"

// Shrink returns a copy of m that occupies only the memory that its entries need. A map keeps the
// memory of deleted entries, and so does the result of maps.Clone. The copy is never nil.
func Shrink[K comparable, V any](m map[K]V) map[K]V {
	shrunk := make(map[K]V, len(m))
	maps.Copy(shrunk, m)
	return shrunk
}
