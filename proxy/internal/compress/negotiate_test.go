package compress

import (
	"fmt"
	"testing"
)

func TestCodingsAreRankedByWeightAndThenBySize(t *testing.T) {
	for value, want := range map[string]string{
		"":                               "[]",
		"gzip, deflate, br, zstd":        "[br zstd gzip]",
		"br;q=0.998, gzip;q=0.999":       "[gzip br]",
		"*;q=0.0001, zstd;q=0":           "[br gzip]",
		"br;q=0.4, gzip, identity;q=0.5": "[gzip]",
	} {
		var a Accepted
		a.Add(value)
		if got := fmt.Sprint(a.Ranked(nil)); got != want {
			t.Errorf("%q: got %s, want %s", value, got, want)
		}
	}
}
