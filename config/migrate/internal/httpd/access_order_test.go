package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/migratetest"
)

func TestRedirectWithPasswordIsManualAndClosed(t *testing.T) {
	r := migratetest.ConvertText(t, `Listen 80
<Location /a>
AuthType Basic
AuthName staff
AuthUserFile /etc/users
Require valid-user
Redirect /a /b
</Location>`)
	rules := migratetest.ListItems(t, r, "shared.rules")
	if !strings.Contains(migratetest.ManualSteps(r), "Redirect") || strings.Contains(rules, "redirect") {
		t.Errorf("%s\n%s", r.Report(false), rules)
	}
}
