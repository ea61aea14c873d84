package history

import "testing"

func TestHitIsAnEditionForAnotherRequest(t *testing.T) {
	for name, c := range map[string]struct {
		edition *Edition
		want    bool
	}{
		"no response":     {nil, false},
		"its own":         {&Edition{Request: "2"}, false},
		"another request": {&Edition{Request: "1"}, true},
	} {
		o := Operation{Kind: Page, ID: "2", Edition: c.edition}
		if o.IsHit() != c.want {
			t.Errorf("%s: IsHit is %t", name, o.IsHit())
		}
	}
}
