package feature

import (
	"slices"
	"strings"
	"testing"
)

func TestSeedsEnableEveryPairOfFeaturesAndOmitEach(t *testing.T) {
	for _, a := range Every() {
		for _, b := range Every() {
			together, apart := false, a == b
			for seed := range uint64(50) {
				s := Choose(seed)
				together = together || (s.Has(a) && s.Has(b))
				apart = apart || (s.Has(a) && !s.Has(b))
			}
			if !together || !apart {
				t.Errorf("%s and %s: together %t, apart %t", a, b, together, apart)
			}
		}
	}
}

func TestSelectAcceptsWhatStringReturns(t *testing.T) {
	for _, want := range []Set{nil, Every(), Choose(1), Choose(2)} {
		if got, err := Select(want.String(), 7); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %s, %v", want, got, err)
		}
	}
	if _, err := Select("rules,rulez", 7); err == nil || !strings.Contains(err.Error(), `"rulez"`) {
		t.Errorf("a misspelled feature: %v", err)
	}
}
