package workertoken

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// examples maps lines to their meaning. The zero value stands for an error.
var examples = map[string]Line{
	"s3cret":                        {Token: "s3cret"},
	"s3cret balancer=shop":          {Token: "s3cret", Balancer: "shop"},
	"s3cret \t balancer=Shop":       {Token: "s3cret", Balancer: "shop"},
	"balancer=shop":                 {Token: "balancer=shop"},
	"s3cret shop":                   {Token: "s3cret shop"},
	"s3cret # balancer=shop":        {Token: "s3cret # balancer=shop"},
	"s3cret\u00a0balancer=shop":     {Token: "s3cret\u00a0balancer=shop"},
	"s3cret balancer=":              {},
	"s3cret balancer=shop,blog":     {},
	`s3cret balancer="shop"`:        {},
	"s3cret balancer=shop # a note": {},
	"s3cret balancer = shop":        {},
	"s3cret balancer =shop":         {},
	"s3cret balancer: shop":         {},
	"s3cret balancer shop":          {},
	"s3cret Balancer=shop":          {},
	"s3cret balancers=shop":         {},
	"s3cret/ balancer=shop":         {},
}

func TestParse(t *testing.T) {
	for text, want := range examples {
		got, err := Parse(text)
		if got != want || (err != nil) != (want == Line{}) {
			t.Errorf("%q: got %+v and %v, want %+v", text, got, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "s3cret") {
			t.Errorf("the error has the token: %v", err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range examples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		line, err := Parse(text)
		whole := Line{Token: text}
		mustBeWhole := whole.CanMatch() || !strings.Contains(fsm.Lower(text), bindingKey)
		if mustBeWhole && (err != nil || line != whole) {
			t.Fatalf("the line has changed its meaning: %+v, %v", line, err)
		}
		if err != nil {
			return
		}
		if line != whole && (line.Token == "" || line.Balancer == "") {
			t.Errorf("incomplete binding: %+v", line)
		}
		again, err := Parse(line.Text())
		if err != nil || again != line {
			t.Errorf("the canonical form of %+v is %+v, %v", line, again, err)
		}
	})
}
