package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/problem"
)

func TestStatusGivesAdviceOnceForEachApplication(t *testing.T) {
	var status admin.Status
	for _, path := range []string{"/api", "/api", "/shop"} {
		status.Problems = append(status.Problems, admin.Problem{Code: problem.ApplicationFailing, Context: path, Detail: "failing"})
	}
	var text strings.Builder
	printStatus(&text, &status, time.Now(), false)
	for _, command := range []string{"requests --context /api", "requests --context /shop"} {
		if n := strings.Count(text.String(), command); n != 1 {
			t.Errorf("%q appears %d times:\n%s", command, n, &text)
		}
	}
}
