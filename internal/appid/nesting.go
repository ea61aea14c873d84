package appid

import "strings"

// Encloses reports whether the context path inner is below outer, so that browsers send it the cookies of outer.
func Encloses[P ~string](outer, inner P) bool {
	return outer != inner && (outer == "/" || strings.HasPrefix(string(inner), string(outer)+"/"))
}
