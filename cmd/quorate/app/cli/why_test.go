package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/clitest"
)

func TestWhySaysThatARequestCountedAsAFailure(t *testing.T) {
	var output strings.Builder
	printRequestReport(&output, &api.RequestReport{Request: &requestlog.Request{Kind: outcome.Incomplete}}, time.UTC)
	clitest.WantText(t, &output, "request ...\nfrom ...\noutcome ...\ncounted  as a failure: incomplete\nsource ...\n")
}
