package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

const (
	cachedShop = "CacheEnable disk /shop/ ; "
	shopRule   = "{path_prefix: /shop/, cache: true}"
	noQuery    = "when: [{field: query, regex: ., not: true}]"
)

// A cacheCase is a configuration, its rules with the key cache, and the directives that are manual steps.
type cacheCase struct{ name, text, rules, manual string }

func runCacheCases(t *testing.T, cases []cacheCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.ConvertText(t, strings.ReplaceAll("Listen 80 ; ProxyPass / ajp://w/ ; "+c.text, " ; ", "\n"))
			var rules []string
			for line := range strings.SplitSeq(migratetest.ListItems(t, r, "shared.rules"), "\n") {
				if strings.Contains(line, "cache:") {
					rules = append(rules, line)
				}
			}
			got := strings.Join(rules, " ")
			if got != c.rules {
				t.Errorf("got\n%s\nwant\n%s", got, c.rules)
			}
			if migratetest.ManualSteps(r) != c.manual {
				t.Errorf("want the manual steps %q in\n%s", c.manual, r.Report(false))
			}
		})
	}
}

func TestCacheEnableBecomesARule(t *testing.T) {
	inLocation := section("Location /shop/", "CacheEnable disk")
	runCacheCases(t, []cacheCase{
		{"a directory", cachedShop + "CacheRoot /var/cache ; CacheLock On ; CacheMaxFileSize 100000", shopRule, ""},
		{"a prefix within a segment", "CacheEnable socache /shop", "{path_prefix: /shop*, cache: true}", ""},
		{"a forward proxy's URL", "CacheEnable disk http://shop.example/", "", "CacheEnable"},
		{"a section that the quick handler ignores", inLocation, "", "CacheEnable"},
		{"a section without the quick handler", inLocation + "CacheQuickHandler Off", shopRule, ""},
		{"one of two hosts", virtualHost("a", "KeepAlive On") + virtualHost("b", cachedShop), "{hosts: [b], path_prefix: /shop/, cache: true}", ""},
		{"an inherited one", cachedShop + virtualHost("a", "CacheDisable /") + virtualHost("b", "KeepAlive On"), "{hosts: [b], path_prefix: /shop/, cache: true}", ""},
		{"settings alone", "CacheIgnoreNoLastMod On ; CacheDefaultExpire 60 ; CacheDisable /a", "", ""},
	})
}

func TestCacheSettingsApplyOnlyWhereTheyDidInHTTPD(t *testing.T) {
	const anyResponse = cachedShop + "CacheIgnoreNoLastMod On ; "
	runCacheCases(t, []cacheCase{
		{"a lifetime", anyResponse + "CacheDefaultExpire 60", "{path_prefix: /shop/, " + noQuery + ", cache: {ttl: 60s}} " + shopRule, ""},
		{"the default lifetime", anyResponse, "{path_prefix: /shop/, " + noQuery + ", cache: {ttl: 3600s}} " + shopRule, ""},
		{"a lifetime that needs a validator", cachedShop + "CacheDefaultExpire 60", shopRule, "CacheDefaultExpire"},
		{"an invalid lifetime", anyResponse + "CacheDefaultExpire soon", shopRule, "CacheDefaultExpire"},
		{"a section without a lifetime", anyResponse + section("Location /shop/a", "CacheIgnoreNoLastMod Off"),
			"{path_prefix: /shop/a, cache: true} {path_prefix: /shop/, " + noQuery + ", cache: {ttl: 3600s}} " + shopRule, ""},
		{"nothing stale", cachedShop + "CacheStaleOnError Off", "{path_prefix: /shop/, cache: {stale_for: 0s}}", ""},
		{"a section beside the cache", cachedShop + section("Location /api", "CacheStaleOnError Off"), shopRule, ""},
	})
}

func TestCacheLeavesOutWhatHTTPDMayNotHaveCached(t *testing.T) {
	const withoutCart = "{path_prefix: /shop/cart, cache: false} " + shopRule
	runCacheCases(t, []cacheCase{
		{"a prefix", cachedShop + "CacheDisable /shop/cart", "{path_prefix: /shop/cart*, cache: false} " + shopRule, ""},
		{"a shorter prefix", "CacheDisable /sh ; " + cachedShop, "", ""},
		{"a section", section("Location /shop/cart", "CacheDisable on") + cachedShop, withoutCart, ""},
		{"a variable", cachedShop + section("Location /shop/cart", "SetEnv no-cache 1"), withoutCart, ""},
		{"a conditional variable", cachedShop + "SetEnvIf Cookie login no-cache", "", "CacheEnable"},
		{"an unknown condition", cachedShop + section(`If "%{TIME_HOUR} -gt 9"`, "CacheDisable on"), "", "CacheEnable If CacheDisable"},
		{"an unknown condition in a host", virtualHost("a", cachedShop+section(`If "%{TIME_HOUR} -gt 9"`, "CacheDisable on")), "", "CacheEnable If CacheDisable"},
		{"a header that varies", cachedShop + section("Location /shop/cart", "Header append Vary User-Agent"), withoutCart, "CacheEnable"},
		{"a header elsewhere", cachedShop + section("Location /api", "Header set Cache-Control no-cache"), shopRule, ""},
		{"a header that was not stored", cachedShop + "CacheIgnoreHeaders X-Customer", "", "CacheEnable CacheIgnoreHeaders"},
		{"a rewritten path", cachedShop + "CacheQuickHandler Off ; RewriteEngine On ; RewriteRule ^/shop/cart$ /cart [PT]",
			"{path: /shop/cart, cache: false} " + shopRule, "CacheEnable"},
	})
}

func TestDirectivesThatStoreMoreAreManualSteps(t *testing.T) {
	cases := []cacheCase{{"harmless values", cachedShop + "CacheStorePrivate Off ; CacheIgnoreHeaders None ; CacheIgnoreURLSessionIdentifiers None", shopRule, ""}}
	for _, line := range []string{
		"CacheStorePrivate On", "CacheStoreNoStore On", "CacheStoreExpired On", "CacheIgnoreHeaders Set-Cookie", "CacheIgnoreQueryString On",
		"CacheIgnoreURLSessionIdentifiers jsessionid", "CacheKeyBaseURL http://shop.example/", "CacheMinExpire 60", "CacheMaxExpire 60",
	} {
		cases = append(cases, cacheCase{line, cachedShop + line, shopRule, strings.Fields(line)[0]})
	}
	runCacheCases(t, cases)
}
