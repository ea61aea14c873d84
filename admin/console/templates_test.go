package console

import "testing"

func TestEveryTemplateParses(t *testing.T) {
	for page, parse := range New(Config{}).templates {
		if parse().Lookup("layout.html") == nil {
			t.Errorf("page %q has no layout", page)
		}
	}
}
