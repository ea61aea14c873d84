package grpcwire

import (
	"fmt"
	"strings"
	"testing"
)

func TestMethodSetIsBounded(t *testing.T) {
	var s MethodSet
	for i := range 2 * maxMethods {
		path := fmt.Sprint("/a.B/C", i)
		s.Add(Method{"shop", path})
		if !s.Has(Method{"shop", path}) || s.Has(Method{"wiki", path}) {
			t.Fatalf("%s must be known in its own balancer only", path)
		}
	}
	if len(s.methods) != maxMethods {
		t.Errorf("%d methods", len(s.methods))
	}
	for _, path := range []string{"/a.B/C?1", strings.Repeat("/a", maxMethodPath)} {
		s.Add(Method{Path: path})
		if s.Has(Method{Path: path}) {
			t.Errorf("%.20s was added", path)
		}
	}
}
