package clusterstatus

import (
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
)

func TestAdviceNamesWhatTheProblemConcerns(t *testing.T) {
	twoSites := scenario{}.worker("w1", "blue", "a.example", "/").worker("w2", "blue", "b.example", "/")
	for _, c := range []struct {
		scenario
		want []string
	}{
		{shop.operator(fsm.OpHold, "w1", "/shop").down("w2"), []string{"release w1 --context /shop", "hold --context a.example/shop"}},
		{twoSites.down("w2"), []string{"why http://b.example/", "hold --context b.example/"}},
		{twoSites.worker("w3", "blue", "localhost", "/").down("w3"), []string{"hold --context localhost/"}},
	} {
		s := Build(inputOf(c.state(t)))
		for _, command := range c.want {
			if advice := s.Advice(s.Problems[0]); !strings.Contains(advice, "`quorate "+command+"`") {
				t.Errorf("%q is missing in: %s", command, advice)
			}
		}
	}
}

func TestDetectorsSupplyTheNamesForTheirAdvice(t *testing.T) {
	placeholder := regexp.MustCompile(`\b(REPLICA|WORKER|PATH|URL|HOST)\b`)
	for _, c := range problemCases(t) {
		s := Build(c.input(t))
		for _, p := range s.Problems {
			concernsAllHosts := p.Code == problem.ACMENoCertificate && strings.Contains(p.Detail, "shared.acme.hosts")
			concernsNoHost := p.Code == problem.HostsFull || concernsAllHosts
			if advice := s.Advice(p); placeholder.MatchString(advice) && !concernsNoHost {
				t.Errorf("%s: %s", p.Code, advice)
			}
		}
	}
}
