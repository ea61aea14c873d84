package httpd_test

import (
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

func TestManualStepsGiveTheirReason(t *testing.T) {
	const attribute = "JkEnvVar ! shared.rules[].ajp_attributes: AJP workers no longer receive this request attribute"
	const mount = "JkWorkerProperty worker.a.port=8001\nJkMount /* a\n"
	for text, want := range map[string]string{
		`ManagerBalancerName ""`:              "ManagerBalancerName ! shared.default_balancer: must be a balancer name",
		"ErrorDocument 503 /sorry.html":       "the file cannot be located, because no DocumentRoot is set",
		mount + "JkEnvVar ZONE":               attribute,
		mount + "JkEnvVar API_TOKEN a":        attribute,
		mount + "JkEnvVar ZONE eu":            "JkEnvVar ~ shared.rules",
		"ProxyRequests On":                    "ProxyRequests ! : quorate is not a forward proxy",
		"ExpiresDefault A3600":                "set Cache-Control with response_headers",
		"ShibRequestSetting requireSession 1": "Keycloak as its broker for SAML, Kerberos or LDAP",
		"<Location /a>\nAuthType Kerberos\nRequire valid-user\n</Location>": "Keycloak as its broker for SAML, Kerberos or LDAP",
	} {
		migratetest.WantEntry(t, migratetest.ConvertText(t, "Listen 80\n"+text+"\n"), want)
	}
}

func TestItemsHaveTheirEffectOnAccess(t *testing.T) {
	for text, want := range map[string]migrate.Access{
		"<Location /a>\nRequire group staff\n</Location>": migrate.Closed,
		"SecRuleEngine On": migrate.Closed,
		"<VirtualHost *:80>\nServerName a.example\nProxyRequests On\nProxyPass /a ajp://10.0.0.1:8009/a\n</VirtualHost>": "",
		"Listen 6666\n<VirtualHost *:6666>\nEnableMCMPReceive\nSecRuleEngine On\n</VirtualHost>":                         migrate.Opened,
		`ErrorDocument "open now (restriction lost): " /a`:                                                               "",
	} {
		if first := migratetest.ConvertText(t, "Listen 80\n"+text+"\n").Items[0]; first.Access != want {
			t.Errorf("%s: the report starts with %+v, want the access %q", text, first, want)
		}
	}
}
