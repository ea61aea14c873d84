package failuresource

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestNoRuleIsSuggestedForConnections(t *testing.T) {
	failure := requestlog.Request{Protocol: "TCP", Client: "10.0.0.7", Kind: outcome.Incomplete}
	source := Find(appid.ID{Path: "/tcp:db"}, slices.Repeat([]requestlog.Request{failure}, 20))
	if source == nil || source.Rule != "" {
		t.Errorf("got %+v", source)
	}
}
