package httpd_test

import (
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

func TestManualStepsGiveTheirReason(t *testing.T) {
	const attribute = "JkEnvVar ! shared.rules[].ajp_attributes: AJP workers no longer receive this request attribute"
	const mount = "JkWorkerProperty worker.a.port=8001\nJkMount /* a\n"
	for text, want := range map[string]string{
		`ManagerBalancerName ""`:        "ManagerBalancerName ! shared.default_balancer: must be a balancer name",
		"ErrorDocument 503 /sorry.html": "the file cannot be located, because no DocumentRoot is set",
		mount + "JkEnvVar ZONE":         attribute,
		mount + "JkEnvVar API_TOKEN a":  attribute,
		mount + "JkEnvVar ZONE eu":      "JkEnvVar ~ shared.rules",
	} {
		migratetest.WantEntry(t, migratetest.ConvertText(t, "Listen 80\n"+text+"\n"), want)
	}
}
