package httpd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/test/migratetest"
	"github.com/quorate/quorate/test/testenv"
)

// Each case adds directives to a virtual host that forwards all other requests to the balancer
// "one".
func TestDirectivesBecomeRules(t *testing.T) {
	testenv.SkipIfShort(t)
	const rest = "{action: route, balancer: one}"
	for _, c := range []struct{ name, text, want, manual string }{
		{"nothing", "", rest, ""},

		{"another path", "ProxyPass /old/ balancer://two/new/", "{path_prefix: /old/, action: route, balancer: two, replace_prefix: /new/, rewrite_response: false}\n" + rest, ""},
		{"the same path", "ProxyPass /shop balancer://two/shop", "{path_prefix: /shop, action: route, balancer: two}\n" + rest, ""},
		{"excluded", "ProxyPass /static !", "{path_prefix: /static, action: reject}\n" + rest, ""},
		{"excluded and redirected", "ProxyPass /old !\nRedirect /old/a https://a.example/b\nRedirect gone /old",
			"{path_prefix: /old/a, action: redirect, to: https://a.example/b, keep_path: true}\n{path_prefix: /old, action: reject, status: 410}\n" + rest, ""},
		{"a pattern", `ProxyPassMatch "^/old/(.*)$" "balancer://two/new/$1"`, "{path_prefix: /old/, action: route, balancer: two, replace_prefix: /new/, rewrite_response: false}\n" + rest, ""},
		{"a pattern for whole paths", `ProxyPassMatch ^/(a|b)(/.*)?$ balancer://two`, "{path_regex: ^/(a|b)(/.*)?$, action: route, balancer: two}\n" + rest, ""},
		{"an exclusion by a suffix", `ProxyPassMatch \.gif$ !`, "{path_regex: \\.gif$, action: reject}\n" + rest, ""},
		{"an exclusion by a pattern", "ProxyPassMatch ^/api/[^/]+/purge !", "{path_prefix: /api/, path_regex: ^/api/[^/]+/purge, action: reject}\n" + rest, ""},
		{"an exclusion with a tilde", "ProxyPass ~ ^/adm !", "{path_prefix: /adm*, action: reject}\n" + rest, ""},
		{"a pattern that ends within a segment", "ProxyPassMatch ^/rep(.*)$ balancer://two/rep$1", "{path_prefix: /rep*, action: route, balancer: two}\n" + rest, ""},
		{"the same in a RewriteRule", "RewriteEngine On\nRewriteRule ^/rep(.*)$ balancer://two/rep$1 [P]", "{path_prefix: /rep*, action: route, balancer: two}\n" + rest, ""},
		{"the same with another path", "ProxyPassMatch ^/rep(.*)$ balancer://two/x$1",
			"{path_regex: ^/rep(.*)$, action: route, balancer: two, rewrite_path: /x$1, rewrite_response: false}\n" + rest, ""},
		{"RewriteEngine Off in a Directory", "RewriteEngine On\nRewriteRule ^/a$ - [F]\n<Directory /x>\nRewriteEngine Off\n</Directory>", "{path: /a, action: reject, status: 403}\n" + rest, ""},
		{"a Location refuses what a RewriteRule forwards", "RewriteEngine On\nRewriteRule ^/(.*)$ balancer://one/$1 [P]\n<Location /a>\nRewriteRule ^ - [F]\n</Location>", "{path_prefix: /a, action: reject, status: 403}\n" + rest, "RewriteRule"},
		{"a 404 by a pattern", "RewriteEngine On\nRewriteRule ^/a/.*/b - [R=404]", "{path_prefix: /a/, path_regex: ^/a/.*/b, action: reject}\n" + rest, ""},
		{"another protocol", "ProxyPass /php fcgi://127.0.0.1:9000/", "{path_prefix: /php, action: reject}\n" + rest, "ProxyPass"},
		{"in a Location", "<Location /a>\nProxyPass balancer://two/a\n</Location>\n<Location /a/b>\nProxyPass !\n</Location>",
			"{path_prefix: /a/b, action: reject}\n{path_prefix: /a, action: route, balancer: two}\n" + rest, ""},
		{"a later Location for more", "<Location /a>\nProxyPass !\n</Location>\n<Location />\nProxyPass balancer://two/\n</Location>", "{action: route, balancer: two}", ""},

		{"a redirect that ProxyPass hides", "Redirect /old https://new.example/", rest, ""},
		{"a redirect of a Location", "<Location /old>\nRedirect permanent https://new.example/x\n</Location>",
			"{path_prefix: /old, path_regex: ^/old(/|$), action: redirect, status: 301, to: https://new.example/x?$query}\n" + rest, ""},
		{"rewrite: to https", "RewriteEngine On\nRewriteCond %{HTTPS} off\nRewriteRule ^(.*)$ https://%{HTTP_HOST}%{REQUEST_URI} [R=301,L]",
			"{path_regex: ^/, action: redirect, status: 301, to: https://$host/, keep_path: true}", ""},
		{"rewrite: to https, with an exception", "RewriteEngine On\nRewriteCond %{REQUEST_URI} !^/.well-known/acme-challenge/\nRewriteRule ^ https://%{SERVER_NAME}%{REQUEST_URI} [R=permanent,L]",
			"{path_regex: ^/, when: [{field: path, regex: ^/.well-known/acme-challenge/, not: true}], action: redirect, status: 301, to: https://$host/, keep_path: true}\n" + rest, ""},
		{"rewrite: bare name", "RewriteEngine On\nRewriteCond %{HTTP_HOST} ^www\\.(.*)$ [NC]\nRewriteRule ^/?(.*)$ http://%1/$1 [R=301,L]",
			"{when: [{field: host, regex: (?i)^www\\.(?P<match_1>.*)$}], action: redirect, status: 301, to: http://${match_1}/, keep_path: true}\n" + rest, ""},
		{"rewrite: www", "RewriteEngine On\nRewriteCond %{HTTP_HOST} !^www\\. [NC]\nRewriteRule ^(.*)$ http://www.%{HTTP_HOST}$1 [R=301,L]",
			"{path_regex: ^/, when: [{header: Host, regex: (?i)^www\\., not: true}], action: redirect, status: 301, to: http://www.$host/, keep_path: true}\n" + rest, ""},
		{"rewrite: the root", "RewriteEngine On\nRewriteRule ^/?$ /app/ [R,L]", "{path: /, action: redirect, to: /app/, keep_path: true}\n" + rest, ""},
		{"rewrite: forbidden", "RewriteEngine On\nRewriteRule ^/(admin|internal)(/|$) - [F]", "{path_regex: ^/(admin|internal)(/|$), action: reject, status: 403}\n" + rest, ""},
		{"rewrite: forbidden to others", "RewriteEngine On\nRewriteCond %{REMOTE_ADDR} !^10\\.1\\.\nRewriteRule ^/admin(/|$) - [F]",
			"{path_prefix: /admin, clients: [10.1.0.0/16], action: route, balancer: one}\n{path_prefix: /admin, action: reject, status: 403}\n" + rest, ""},
		{"rewrite: forbidden methods", "RewriteEngine On\nRewriteCond %{REQUEST_METHOD} ^(TRACE|TRACK)\nRewriteRule .* - [F]",
			"{when: [{field: method, regex: ^(TRACE|TRACK)}], action: reject, status: 403}\n" + rest, ""},
		{"rewrite: forbidden without a cookie", "RewriteEngine On\nRewriteCond %{HTTP_COOKIE} !token\nRewriteRule ^/admin(/|$) - [F]",
			"{path_prefix: /admin, when: [{header: Cookie, regex: token, not: true}], action: reject, status: 403}\n" + rest, ""},
		{"rewrite: proxy", "RewriteEngine On\nRewriteRule ^/api/(.*)$ balancer://two/v2/$1 [P,L]", "{path_prefix: /api/, action: route, balancer: two, replace_prefix: /v2/, rewrite_response: false}\n" + rest, ""},
		{"rewrite: queries", "RewriteEngine On\nRewriteRule ^/r1 http://x.example/r1 [R=307]\nRewriteRule ^/r2$ http://x.example/r2? [R]\n" +
			"RewriteRule ^/r3/(.*)$ http://x.example/$1 [R,QSD]\nRewriteRule ^/r4$ /login?a=b [R]\nRewriteRule ^/r5$ http://x.example/r5 [R]",
			"{path_prefix: /r1*, path_regex: ^/r1, action: redirect, status: 307, to: http://x.example/r1?$query}\n{path: /r2, action: redirect, to: http://x.example/r2}\n{path_prefix: /r3/, action: redirect, to: http://x.example/?, keep_path: true}\n{path: /r4, action: redirect, to: /login?a=b}\n{path: /r5, action: redirect, to: http://x.example/r5, keep_path: true}\n" + rest, ""},
		{"rewrite: a part of the path in the query", "RewriteEngine On\nRewriteRule ^/r3/?(.*)$ http://x.example/r3?p=$1 [R]",
			"{path_regex: ^/r3/?(.*)$, action: redirect, to: http://x.example/r3?p=$1}\n" + rest, ""},
		{"rewrite: a pattern without a slash", "RewriteEngine On\nRewriteRule ^/start\\.html(.*)$ http://x.example/new.html$1 [R]\nRewriteRule ^/docs/?(.*)$ http://x.example/help/$1 [R]",
			"{path_regex: ^/start\\.html(.*)$, action: redirect, to: http://x.example/new.html$1?$query}\n{path_regex: ^/docs/?(.*)$, action: redirect, to: http://x.example/help/$1?$query}\n" + rest, ""},
		{"rewrite: two queries", "RewriteEngine On\nRewriteRule ^/a$ /login?from=/a [R,QSA]", "{path: /a, path_regex: ^/a$, action: redirect, to: /login?from=/a&$query}\n" + rest, ""},
		{"rewrite: a part of the path behind #", "RewriteEngine On\nRewriteRule ^/a/(.*)$ http://x.example/b#$1 [R,NE]",
			"{path_prefix: /a/, path_regex: ^/a/(.*)$, action: redirect, to: http://x.example/b?$query#$1}\n" + rest, ""},
		{"rewrite: by cPanel", "RewriteEngine On\nRewriteCond %{HTTP_HOST} ^a\\.example$ [OR]\nRewriteCond %{HTTP_HOST} ^www\\.a\\.example$\n" +
			`RewriteRule ^\/?(.*)$ "https\:\/\/new\.example\/$1" [R=301,L]`,
			"{when: [{header: Host, regex: ^a\\.example$}], action: redirect, status: 301, to: https://new.example/, keep_path: true}\n{when: [{header: Host, regex: ^www\\.a\\.example$}], action: redirect, status: 301, to: https://new.example/, keep_path: true}\n" + rest, ""},
		{"rewrite: off", "RewriteRule ^/admin - [F]", rest, ""},
		{"rewrite: another path", "RewriteEngine On\nRewriteRule ^/a/(.*)$ /b/$1 [PT]",
			"{path_prefix: /a/, path_regex: ^/a/(.*)$, action: route, balancer: one, rewrite_path: /b/$1, rewrite_response: false}\n" + rest, ""},

		{"rewrite: exceptions", "RewriteEngine On\nRewriteRule ^/pub(/|$) - [L]\nRewriteCond %{REMOTE_ADDR} =10.0.0.1\nRewriteRule ^ - [END]\nRewriteRule ^ - [F]",
			"{path_prefix: /pub, action: route, balancer: one}\n{clients: [10.0.0.1/32], action: route, balancer: one}\n{action: reject, status: 403}", ""},
		{"rewrite: an exception for https", "RewriteEngine On\nRewriteRule ^/.well-known/ - [L]\nRewriteRule ^ https://%{HTTP_HOST}%{REQUEST_URI} [R,L]",
			"{path_regex: ^/, when: [{field: path, regex: ^/.well-known/}], action: route, balancer: one}\n{path_regex: ^/, action: redirect, to: https://$host/, keep_path: true}", ""},
		{"rewrite: an exception does not open a Location", "RewriteEngine On\nRewriteRule ^/a - [L]\nRewriteRule ^/b - [F]\n<Location /a>\nRewriteRule ^ - [F]\n</Location>",
			"{path_prefix: /a, action: reject, status: 403}\n{path_prefix: /b*, action: reject, status: 403}\n" + rest, "RewriteRule"},
		{"rewrite: an exception for a cookie", "RewriteEngine On\nRewriteCond %{HTTP_COOKIE} x\nRewriteRule ^ - [L]\nRewriteRule ^ - [F]",
			"{when: [{header: Cookie, regex: x}], action: route, balancer: one}\n{action: reject, status: 403}", ""},
		{"rewrite: an exception below a path that changes", "ProxyPass /a balancer://two/x\nRewriteEngine On\nRewriteCond %{REQUEST_URI} !^/a/b\nRewriteRule ^/a - [F]",
			"{path_prefix: /a*, when: [{field: path, regex: ^/a/b, not: true}], action: reject, status: 403}\n{path_prefix: /a, action: route, balancer: two, replace_prefix: /x, rewrite_response: false}\n" + rest, ""},
		{"rewrite: nothing follows", "RewriteEngine On\nRewriteRule ^ - [E=a:b,L]", rest, ""},
		{"rewrite: a page of httpd", "RewriteEngine On\nRewriteRule ^/health$ - [R=200,L]", "{path: /health, action: respond}\n" + rest, ""},
		{"rewrite: another success", "RewriteEngine On\nRewriteRule ^/health$ - [R=202,L]", "{path: /health, action: reject, status: 403}\n" + rest, "RewriteRule"},
		{"rewrite: a text", "RewriteEngine On\nRewriteRule ^/health$ - [R=200,L]\nErrorDocument 200 \"up $1\"", "{path: /health, action: respond, body: up $$1}\n" + rest, ""},
		{"rewrite: a file", "RewriteEngine On\nRewriteRule ^/health$ - [R=200,L]\nErrorDocument 200 /up.html", "{path: /health, action: respond}\n" + rest, "RewriteRule"},
		{"rewrite: a preflight request", "RewriteEngine On\nRewriteCond %{REQUEST_METHOD} =OPTIONS\nRewriteRule ^ - [R=204,L]", "{methods: [OPTIONS], action: respond, status: 204}\n" + rest, ""},
		{"rewrite: a response before access control", "RewriteEngine On\nRewriteRule ^/a/up$ - [R=204]\n<Location /a>\nRequire ip 10.0.0.0/8\n</Location>",
			"{path: /a/up, action: respond, status: 204}\n" + rest + "\n{path_prefix: /a, allow_clients: [10.0.0.0/8]}", "RewriteRule"},
		{"a response after access control", "<Location /up>\nRedirect 200\nErrorDocument 200 up\nRequire ip 10.0.0.0/8\n</Location>",
			"{path_prefix: /up, action: respond, body: up, allow_clients: [10.0.0.0/8]}\n" + rest, ""},
		{"rewrite: closed by a file", "RewriteEngine On\nRewriteCond %{DOCUMENT_ROOT}/closed -f\nRewriteRule !^/closed - [R=503,L]", rest, "RewriteCond RewriteRule"},

		{"closed", "<Location /internal>\nOrder allow,deny\nDeny from all\n</Location>", rest + "\n{path_prefix: /internal, allow_clients: [none]}", ""},
		{"closed since 2.4", "<Location /internal>\nRequire all denied\n</Location>", rest + "\n{path_prefix: /internal, allow_clients: [none]}", ""},
		{"blanks and other letters", "<Location /größe>\nRequire all denied\n</Location>\n<Location \"/s p\">\nRequire all denied\n</Location>\nProxyPass \"/a b\" balancer://two/",
			"{path_prefix: /a b, action: route, balancer: two, replace_prefix: /, rewrite_response: false}\n" + rest + "\n{path_prefix: /s p, allow_clients: [none]}\n{path_prefix: /größe, allow_clients: [none]}", ""},
		{"a status that no rule has", "<Location /x>\nRedirect 202\n</Location>", "{path_prefix: /x, action: reject}\n" + rest, "Redirect"},
		{"for a network", "<Location /admin>\nRequire ip 10.1 192.0.2.7\n</Location>", rest + "\n{path_prefix: /admin, allow_clients: [10.1.0.0/16 192.0.2.7/32]}", ""},
		{"for a network, before 2.4", "<Location /admin>\nOrder deny,allow\nDeny from all\nAllow from 10.1.0.0/255.255.0.0 127.0.0.1\n</Location>",
			rest + "\n{path_prefix: /admin, allow_clients: [10.1.0.0/16 127.0.0.1/32]}", ""},
		{"consecutive Allow directives", "<Location /admin>\nOrder deny,allow\nDeny from all\nAllow from 10.1\nAllow from 10.3\n</Location>",
			rest + "\n{path_prefix: /admin, allow_clients: [10.1.0.0/16 10.3.0.0/16]}", ""},
		{"consecutive Deny directives, one with a variable", "BrowserMatch a bot\n<Location /a>\nDeny from 10.1\nDeny from env=bot\n</Location>",
			rest + "\n{path_prefix: /a, when: [{header: User-Agent, regex: a}], allow_clients: [none]}\n{path_prefix: /a, clients: [10.1.0.0/16], allow_clients: [none]}", ""},
		{"consecutive Deny directives, one with a host name", "<Location /a>\nDeny from 10.1\nDeny from bad.example\n</Location>",
			rest + "\n{path_prefix: /a, allow_clients: [none]}", "Deny"},
		{"an exception", "<Location />\nRequire ip 10.0.0.0/8\n</Location>\n<Location /public>\nRequire all granted\n</Location>",
			rest + "\n{path_prefix: /public, allow_clients: [all]}\n{allow_clients: [10.0.0.0/8]}", ""},
		{"Require beside Order", "<Location /a>\nRequire ip 10.0.0.0/8\n</Location>\n<Location />\nOrder allow,deny\nAllow from all\n</Location>",
			rest + "\n{path_prefix: /a, allow_clients: [10.0.0.0/8]}", ""},
		{"AuthMerging", "<Location />\nRequire ip 10.0.0.0/8\n</Location>\n<Location /a>\nAuthMerging And\nRequire method GET\n</Location>\n<Location /b>\nAuthMerging Or\nRequire ip 11.0.0.0/8\n</Location>",
			rest + "\n{path_prefix: /b, allow_clients: [10.0.0.0/8 11.0.0.0/8]}\n{path_prefix: /a, methods: [GET HEAD], allow_clients: [10.0.0.0/8]}\n{path_prefix: /a, allow_clients: [none]}\n{allow_clients: [10.0.0.0/8]}", ""},
		{"in any case", "<LocationMatch (?i)^/adm>\nRequire all denied\n</LocationMatch>\nRewriteEngine On\nRewriteRule ^/x$ - [F,NC]",
			"{path_regex: (?i)^/x$, action: reject, status: 403}\n" + rest + "\n{path_regex: (?i)^/adm, allow_clients: [none]}", ""},
		{"a Proxy section for a part", "ProxyPass /x http://10.0.0.9/y\n<Proxy http://10.0.0.9/y/In*>\nRequire ip 10.0.0.0/8\n</Proxy>",
			"{path_prefix: /x, action: route, balancer: 10.0.0.9, replace_prefix: /y, rewrite_response: false}\n" + rest + "\n{path_prefix: /x/In*, allow_clients: [10.0.0.0/8]}", ""},
		{"a Limit beside Order", "<Location /a>\n<LimitExcept GET>\nRequire all denied\n</LimitExcept>\n</Location>\n<Location />\nOrder allow,deny\nAllow from all\n</Location>",
			rest + "\n{path_prefix: /a, methods: [GET HEAD], allow_clients: [all]}\n{path_prefix: /a, allow_clients: [none]}", ""},
		{"a Limit above Order", "<Location /a>\n<Limit POST>\nRequire all denied\n</Limit>\n</Location>\n<Location /a/x>\nOrder allow,deny\nAllow from all\n</Location>",
			rest + "\n{path_prefix: /a, methods: [POST], allow_clients: [none]}", ""},
		{"LimitExcept by Order beside Require", "<Location /a>\nRequire ip 10.0.0.0/8\n</Location>\n<Location />\n<LimitExcept GET>\nDeny from all\n</LimitExcept>\n</Location>",
			rest + "\n{path_prefix: /a, methods: [GET HEAD], allow_clients: [10.0.0.0/8]}\n{path_prefix: /a, allow_clients: [none]}\n" +
				"{methods: [GET HEAD], allow_clients: [all]}\n{allow_clients: [none]}", ""},
		{"LimitExcept by Require beside Order", "<Location /a>\nDeny from all\n</Location>\n<Location />\n<LimitExcept GET>\nRequire all denied\n</LimitExcept>\n</Location>",
			rest + "\n{path_prefix: /a, allow_clients: [none]}\n{methods: [GET HEAD], allow_clients: [all]}\n{allow_clients: [none]}", ""},
		{"Satisfy Any ends with the next Order", "<Location />\nDeny from all\nAllow from 10.0.0.1\nRequire ip 10.0.0.1\nSatisfy Any\n</Location>\n<Location /a>\nDeny from all\n</Location>\n" +
			"<Location /b>\nRequire ip 10.0.0.2\n</Location>",
			rest + "\n{path_prefix: /b, allow_clients: [10.0.0.1/32 10.0.0.2/32]}\n{path_prefix: /a, allow_clients: [none]}\n{allow_clients: [10.0.0.1/32]}", ""},
		{"https, and a network", "<Location /a>\nSSLRequireSSL\nRequire ip 10.0.0.0/8\n</Location>", rest + "\n{path_prefix: /a, allow_clients: [none]}", ""},
		{"networks within networks", "<Location /a>\nOrder deny,allow\nDeny from 10.1\nAllow from 10.1.1\n</Location>",
			rest + "\n{path_prefix: /a, clients: [10.1.1.0/24], allow_clients: [all]}\n{path_prefix: /a, clients: [10.1.0.0/16], allow_clients: [none]}", ""},
		{"AuthMerging in a Proxy section", "<Proxy *>\nRequire ip 10.0.0.0/8\n</Proxy>\n<Proxy balancer://one>\nAuthMerging Or\nRequire ip 11.0.0.0/8\n</Proxy>",
			"{action: route, balancer: one, allow_clients: [10.0.0.0/8 11.0.0.0/8]}", ""},
		{"a Proxy section does not open a Location", "<Location /a>\nRequire all denied\n</Location>\n<Proxy *>\nRequire all granted\n</Proxy>",
			rest + "\n{path_prefix: /a, allow_clients: [none]}", ""},
		{"a Proxy section is not for paths that lead elsewhere", "ProxyPass /x http://10.0.0.9/\n<Proxy http://10.0.0.9>\nRequire all denied\n</Proxy>\n<Proxy balancer://one>\nRequire all granted\n</Proxy>",
			"{path_prefix: /x, action: route, balancer: 10.0.0.9, replace_prefix: /, rewrite_response: false, allow_clients: [none]}\n" + rest, ""},
		{"the last AuthMerging of the If sections applies to all of them", "<Location /a>\nRequire all denied\n</Location>\n<If \"%{HTTPS} == 'off'\">\nRequire all granted\n</If>\n<If \"%{HTTPS} == 'off'\">\nAuthMerging And\n</If>",
			rest + "\n{path_prefix: /a, allow_clients: [none]}\n{allow_clients: [all]}", ""},
		{"an If counts last", "<If \"%{HTTP_HOST} == 'www.a.example'\">\nRequire all denied\n</If>\n<Location />\nRequire all granted\n</Location>",
			rest + "\n{when: [{header: Host, regex: ^www\\.a\\.example$}], allow_clients: [none]}", ""},
		{"an If for all others", "<If \"%{REQUEST_URI} !~ m#^/pub(/|$)#\">\nRequire ip 10.0.0.0/8\n</If>",
			rest + "\n{when: [{field: path, regex: ^/pub(/|$), not: true}], allow_clients: [10.0.0.0/8]}", ""},
		{"a dot for any character", "<LocationMatch ^/v./in>\nRequire all denied\n</LocationMatch>\nRewriteEngine On\nRewriteRule ^/r/20../raw - [F]",
			"{path_prefix: /r/, path_regex: ^/r/20../raw, action: reject, status: 403}\n" + rest + "\n{path_regex: ^/v./in, allow_clients: [none]}", ""},
		{"a dot in a name", "<LocationMatch ^/login.php$>\nRequire all denied\n</LocationMatch>", rest + "\n{path_regex: ^/login.php$, allow_clients: [none]}", ""},
		{"a star in a Location stands for no slash", "<Location />\nRequire ip 10.0.0.0/8\n</Location>\n<Location /pub*>\nRequire all granted\n</Location>\n<Location /in*>\nRequire all denied\n</Location>",
			rest + "\n{path_regex: ^/in[^/]*$, allow_clients: [none]}\n{path_regex: ^/pub[^/]*$, allow_clients: [all]}\n{allow_clients: [10.0.0.0/8]}", ""},
		{"all but some paths", "<LocationMatch ^/(?!pub(/|$))>\nRequire ip 10.0.0.0/8\n</LocationMatch>",
			rest + "\n{when: [{field: path, regex: ^/(?:pub(/|$)), not: true}], allow_clients: [10.0.0.0/8]}", ""},
		{"rewrite: all but some paths", "RewriteEngine On\nRewriteRule !^/pub(/|$) - [F]", "{when: [{field: path, regex: ^/pub(/|$), not: true}], action: reject, status: 403}\n" + rest, ""},
		{"rewrite: all but a pattern", "RewriteEngine On\nRewriteCond %{REQUEST_URI} !^/a/.*/x\nRewriteRule ^ - [F]",
			"{when: [{field: path, regex: ^/a/.*/x, not: true}], action: reject, status: 403}\n" + rest, ""},
		{"rewrite: a condition that is a pattern", "RewriteEngine On\nRewriteCond %{REQUEST_URI} ^/a/.*/x\nRewriteRule ^ - [F]",
			"{path_prefix: /a/, path_regex: ^/a/.*/x, action: reject, status: 403}\n" + rest, ""},
		{"rewrite: a pattern that is looked for within paths", "RewriteEngine On\nRewriteRule /adm - [F,NC]\nRewriteCond %{REQUEST_URI} /old\nRewriteRule ^ - [F]",
			"{path_regex: (?i)/adm, action: reject, status: 403}\n{path_regex: /old, action: reject, status: 403}\n" + rest, ""},
		{"something must follow", "<LocationMatch ^/a/.+>\nRequire all denied\n</LocationMatch>", rest + "\n{path_prefix: /a/, path_regex: ^/a/.+, allow_clients: [none]}", ""},
		{"rewrite: a begin of addresses", "RewriteEngine On\nRewriteCond %{REMOTE_ADDR} ^10\\.0\\.0\\.25\nRewriteRule ^/a$ - [F]",
			"{path: /a, clients: [10.0.0.25/32 10.0.0.250/31 10.0.0.252/30], action: reject, status: 403}\n" + rest, ""},
		{"rewrite: a begin of methods", "RewriteEngine On\nRewriteCond %{REQUEST_METHOD} ^PU\nRewriteRule ^/a$ - [F]",
			"{path: /a, when: [{field: method, regex: ^PU}], action: reject, status: 403}\n" + rest, ""},
		{"rewrite: the file is the path", "RewriteEngine On\nRewriteCond %{REQUEST_FILENAME} ^/x$\nRewriteRule ^ - [F]", "{path: /x, action: reject, status: 403}\n" + rest, ""},
		{"rewrite: names that no host has", "RewriteEngine On\nRewriteCond %{HTTP_HOST} ^www\nRewriteRule ^ - [F]", "{when: [{header: Host, regex: ^www}], action: reject, status: 403}\n" + rest, ""},
		{"rewrite: another path that is closed", "RewriteEngine On\nRewriteRule ^/in(.*)$ /secure/in$1 [PT]\n<Location /secure>\nRequire ip 10.0.0.0/8\n</Location>\n<Location /secure/in/x>\nRequire all denied\n</Location>",
			"{path_regex: ^/in(.*)$, action: route, balancer: one, rewrite_path: /secure/in$1, rewrite_response: false}\n" + rest + "\n{path_prefix: /secure/in/x, allow_clients: [none]}\n{path_prefix: /secure, allow_clients: [10.0.0.0/8]}", ""},
		{"not a network", "<Location /admin>\n<RequireAll>\nRequire ip 10.1.0.0/16\nRequire not ip 10.1.9.0/24\n</RequireAll>\n</Location>",
			rest + "\n{path_prefix: /admin, clients: [10.1.9.0/24], allow_clients: [none]}\n{path_prefix: /admin, allow_clients: [10.1.0.0/16]}", ""},
		{"none of them", "<Location /a>\n<RequireAll>\nRequire all granted\n<RequireNone>\nRequire ip 10.1.0.0/16\n</RequireNone>\n</RequireAll>\n</Location>",
			rest + "\n{path_prefix: /a, clients: [10.1.0.0/16], allow_clients: [none]}", ""},
		{"a password", "<Location /staff>\nAuthType Basic\nAuthName who\nAuthUserFile /etc/users\nRequire valid-user\n</Location>",
			rest + "\n{path_prefix: /staff, auth: {type: basic, file: /etc/users, realm: who}}", ""},
		{"a password or a network", "<Location /staff>\nAuthType Basic\nRequire valid-user\nOrder deny,allow\nDeny from all\nAllow from 10.0.0.0/8\nSatisfy any\n</Location>",
			rest + "\n{path_prefix: /staff, allow_clients: [10.0.0.0/8]}", "Require"},
		{"methods", "<Location /dav>\n<LimitExcept GET>\nRequire ip 10.0.0.0/8\n</LimitExcept>\n</Location>",
			rest + "\n{path_prefix: /dav, methods: [GET HEAD], allow_clients: [all]}\n{path_prefix: /dav, allow_clients: [10.0.0.0/8]}", ""},
		{"a begin of a name", "<LocationMatch ^/adm>\nRequire all denied\n</LocationMatch>", rest + "\n{path_prefix: /adm*, allow_clients: [none]}", ""},
		{"a method", "<Location /a>\n<RequireAll>\nRequire method GET\nRequire ip 10.0.0.0/8\n</RequireAll>\n</Location>",
			rest + "\n{path_prefix: /a, methods: [GET HEAD], allow_clients: [10.0.0.0/8]}\n{path_prefix: /a, allow_clients: [none]}", ""},
		{"a pattern that is looked for within paths", "<LocationMatch /(adm|console)>\nRequire all denied\n</LocationMatch>", rest + "\n{path_regex: /(adm|console), allow_clients: [none]}", ""},
		{"AllowMethods", "<Location />\nAllowMethods GET\n</Location>", "{when: [{field: method, regex: ^(GET|HEAD)$, not: true}], action: reject, status: 405}\n{action: route, balancer: one}", ""},
		{"If", "<If \"%{HTTP_HOST} == 'www.a.example'\">\nRequire all denied\n</If>",
			rest + "\n{when: [{header: Host, regex: ^www\\.a\\.example$}], allow_clients: [none]}", ""},
		{"local files", "DocumentRoot /var/www\n<Directory />\nRequire all denied\n</Directory>\n<FilesMatch \\.ht>\nRequire all denied\n</FilesMatch>\nAlias /icons/ /usr/share/icons/", rest, ""},

		{"headers", "Header always set X-Frame-Options DENY\nHeader unset Server\nHeader add Vary Cookie\nRequestHeader set X-Real-IP %{REMOTE_ADDR}s\nRequestHeader unset Accept-Encoding",
			"{action: route, balancer: one}\n{request_headers: {set: {X-Real-IP: $client_ip}, remove: [Accept-Encoding]}, response_headers: {set: {X-Frame-Options: DENY}, remove: [Server], add: {Vary: Cookie}}}", ""},
		{"a header in a Location", "Header set X-A 1\nHeader set X-B 1\n<Location /a>\nHeader append X-A 2\nHeader unset X-B\n</Location>",
			rest + "\n{path_prefix: /a, response_headers: {set: {X-A: 1}, add: {X-A: 2}, remove: [X-B]}}\n{response_headers: {set: {X-A: 1, X-B: 1}}}", ""},
		{"a header for https", "Header set Strict-Transport-Security max-age=1 env=HTTPS", rest, ""},
		{"a header on a condition", "Header set X-A 1 env=known", rest, "Header"},
		{"an unsupported pattern in a restriction", "<LocationMatch ^/a/(?=b)>\nRequire all denied\n</LocationMatch>", rest + "\n{path_prefix: /a/, allow_clients: [none]}", "LocationMatch"},
		{"an unsupported pattern without a prefix", "<LocationMatch (?<!/public)/admin>\nRequire local\n</LocationMatch>",
			rest + "\n{path_regex: /admin, allow_clients: [127.0.0.0/8 ::1/128]}", "LocationMatch"},
		{"an unsupported pattern in a rejection", "RewriteEngine On\nRewriteRule (a)/\\1 - [F]", "{path_regex: (a)/(?:.*), action: reject, status: 403}\n" + rest, "RewriteRule"},
		{"an unsupported pattern does not grant access", "<Location />\nRequire all denied\n</Location>\n<LocationMatch ^/a/(?=b)>\nRequire all granted\n</LocationMatch>",
			"{action: route, balancer: one, allow_clients: [none]}", "LocationMatch Require"},
		{"a group in the worker's address", "ProxyPassMatch ^/n([0-9])/ http://node$1/", "{path_regex: ^/n([0-9])/, action: reject}\n" + rest, "ProxyPassMatch"},
		{"a redirected path stays restricted as the target of a rewrite", "RewriteEngine On\nRewriteRule ^/b$ /a [R,L]\nRewriteRule ^/a$ /b [PT]\n<Location /b>\nRequire local\n</Location>",
			"{path: /b, action: redirect, to: /a, keep_path: true}\n{path: /a, action: route, balancer: one, rewrite_path: /b, rewrite_response: false}\n" + rest + "\n{path_prefix: /b, allow_clients: [127.0.0.0/8 ::1/128]}", ""},
		{"a header that is edited", "Header edit Set-Cookie ^(.*)$ $1;Secure",
			"{action: route, balancer: one}\n{response_headers: {edit: [{name: Set-Cookie, regex: ^(.*)$, replacement: $1;Secure}]}}", ""},
		{"a request header that is edited", "RequestHeader edit* Destination ^https: http: early",
			"{action: route, balancer: one}\n{request_headers: {edit: [{name: Destination, regex: ^https:, replacement: http:, all: true}]}}", ""},
		{"the client's subject", "RequestHeader set X-Client %{SSL_CLIENT_S_DN}s", rest + "\n{request_headers: {set: {X-Client: $client_subject}}}", ""},
		{"the subject in a cookie", "RequestHeader append Cookie a=%{SSL_CLIENT_S_DN}s", rest, "RequestHeader"},
		{"a listed origin", "SetEnvIf Origin ^https://a\\.example$ ORIGIN=$0\nHeader set Access-Control-Allow-Origin %{ORIGIN}e env=ORIGIN",
			rest + "\n{when: [{header: Origin, regex: (?P<match_1>^https://a\\.example$)}], response_headers: {set: {Access-Control-Allow-Origin: ${match_1}}}}", ""},
		{"an origin without the condition", "SetEnvIf Origin ^https://a\\.example$ ORIGIN=$0\nHeader set Access-Control-Allow-Origin %{ORIGIN}e", rest, "Header"},
		{"requests that are not logged", "SetEnvIf Request_URI ^/health$ quiet\nCustomLog /dev/stdout common env=!quiet", rest + "\n{path: /health, log: false}", ""},
		{"requests in another log", "SetEnvIf Request_URI ^/health$ quiet\nCustomLog /dev/stdout common env=!quiet\nCustomLog /dev/null common env=quiet", rest, ""},
		{"a header that only httpd can fill", "RequestHeader set X-Client %{SSL_CLIENT_I_DN}s", "{action: route, balancer: one}\n{request_headers: {remove: [X-Client]}}", "RequestHeader"},
		{"headers that workers trust", "RequestHeader edit X-Role (?=a) user\nRequestHeader set X-Inner yes env=inner\nRequestHeader edit Cookie (?=a) b\nRequestHeader setifempty X-Lang de",
			"{action: route, balancer: one}\n{request_headers: {remove: [X-Role X-Inner]}}\n{when: [{header: X-Lang, not: true}], request_headers: {set: {X-Lang: de}}}", "RequestHeader RequestHeader RequestHeader"},
		{"built in", "RequestHeader set X-Forwarded-For %{REMOTE_ADDR}s\nRequestHeader unset Proxy early", rest, ""},
		{"https told", "RequestHeader set X-Forwarded-Proto https", "{action: route, balancer: one}\n{request_headers: {set: {X-Forwarded-Proto: https}}}", ""},

		{"an error page", `ErrorDocument 503 "Back at 5 $"`, "{action: route, balancer: one}\n{error_pages: {503: Back at 5 $$}}", ""},
		{"an error page for a missing login", `ErrorDocument 401 "Log in"`, "{action: route, balancer: one}\n{error_pages: {401: Log in}}", ""},
		{"an error page for a rate limit", `ErrorDocument 429 "Slow down"`, "{action: route, balancer: one}\n{error_pages: {429: Slow down}}", ""},
		{"an error page elsewhere", "ErrorDocument 503 https://status.example/", rest, "ErrorDocument"},
		{"a body", "LimitRequestBody 2048\n<Location /upload>\nLimitRequestBody 0\n</Location>", rest + "\n{path_prefix: /upload, body_bytes: 0}\n{body_bytes: 2KiB}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.ConvertText(t, "Listen 80\n<VirtualHost *:80>\nServerName a.example\nServerAlias www.a.example\n"+c.text+"\nProxyPass / balancer://one/\n</VirtualHost>\n")
			if got := migratetest.ListItems(t, r, "shared.rules"); got != c.want {
				t.Errorf("rules:\n%s\nwant\n%s", got, c.want)
			}
			if got := migratetest.ManualSteps(r); got != c.manual {
				t.Errorf("by hand: %q, want %q\n%s", got, c.manual, r.Report(true))
			}
		})
	}
}

func TestRulesAreScopedToHostsAndPorts(t *testing.T) {
	const a, b = "<VirtualHost *:80>\nServerName a.example\nProxyPass /admin !\nProxyPass / balancer://one/\n</VirtualHost>\n", "<VirtualHost *:80>\nServerName b.example\nProxyPass / balancer://one/\n</VirtualHost>\n"
	for _, c := range []struct{ name, text, want string }{
		{"the first host answers for other names", "Listen 80\n" + a + b, `{hosts: [a.example *], path_prefix: /admin, action: reject}
{hosts: [a.example *], action: route, balancer: one}
{hosts: [b.example], action: route, balancer: one}`},
		{"equal hosts", "Listen 80\n" + b + strings.Replace(b, "b.", "c.", 1), "{action: route, balancer: one}"},
		{"http and https", "Listen 80\nListen 443\n<VirtualHost *:80>\nServerName a.example\nRedirect permanent / https://a.example/\n</VirtualHost>\n" +
			"<VirtualHost *:443>\nServerName a.example\nSSLEngine on\nSSLCertificateFile /etc/a.pem\nProxyPass / balancer://one/\n</VirtualHost>\n",
			`{scheme: http, action: redirect, status: 301, to: https://a.example/, keep_path: true}
{scheme: https, action: route, balancer: one}`},
		{"ports", "Listen 8081\nListen 8082\n" + strings.Replace(b, "80", "8081", 1) + strings.Replace(strings.Replace(b, "80", "8082", 1), "one", "two", 1),
			"{ports: [8081], action: route, balancer: one}\n{ports: [8082], action: route, balancer: two}"},
		{"both families", "Listen 0.0.0.0:80\nListen [::]:80\n" + b, "{action: route, balancer: one}"},
		{"a host without a ProxyPass", "Listen 80\n" + b + "<VirtualHost *:80>\nServerName files.example\n</VirtualHost>\n",
			"{hosts: [b.example *], action: route, balancer: one}\n{hosts: [files.example], action: reject}"},
		{"what the main server says", "Listen 80\nHeader set X-A 1\n" + a + b, `{hosts: [a.example *], path_prefix: /admin, action: reject}
{hosts: [a.example *], action: route, balancer: one}
{hosts: [b.example], action: route, balancer: one}
{response_headers: {set: {X-A: 1}}}`},
		{"a rule for http on a port without TLS", "Listen 80\n" + strings.Replace(b, "ProxyPass", "RewriteEngine On\nRewriteCond %{HTTPS} off\nRewriteRule ^ https://%{HTTP_HOST}%{REQUEST_URI} [R]\nProxyPass", 1),
			"{path_regex: ^/, action: redirect, to: https://$host/, keep_path: true}"},
		{"refusals in the main server's Locations", "Listen 80\n<Location /m>\nAllowMethods GET\n</Location>\n<Location /a>\nRedirect 403\n</Location>\n" + b,
			"{path_prefix: /m, when: [{field: method, regex: ^(GET|HEAD)$, not: true}], action: reject, status: 405}\n{path_prefix: /a, action: reject, status: 403}\n{action: route, balancer: one}"},
		{"ProxyPassInherit Off", "Listen 80\nProxyPassInherit Off\nProxyPass /x balancer://two/x\n" + strings.Replace(b, "ProxyPass", "ProxyPassInherit Off\nProxyPass", 1), "{action: route, balancer: one}"},
		{"headers of a main server that receives MCMP", "Listen 80\nListen 6666\nEnableMCPMReceive\nRequestHeader unset X-Admin\n", "{request_headers: {remove: [X-Admin]}}"},
		{"what the main server forwards", "Listen 80\nProxyPass /x balancer://two/x\n" + b, "{path_prefix: /x, action: route, balancer: two}\n{action: route, balancer: one}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.ConvertText(t, c.text)
			if got := migratetest.ListItems(t, r, "shared.rules"); got != c.want {
				t.Errorf("rules:\n%s\nwant\n%s", got, c.want)
			}
			if got := migratetest.ManualSteps(r); got != "" {
				t.Errorf("by hand: %s\n%s", got, r.Report(true))
			}
		})
	}
}

// A *.DOMAIN alias must not capture the hostnames of other virtual hosts. That could happen if the
// alias is defined on another port, or if its host is merged with a host that has the same rules.
func TestWildcardAliasDoesNotCaptureOtherHosts(t *testing.T) {
	host := func(port, names, balancer string) string {
		return "<VirtualHost *:" + port + ">\nServerAlias " + names + "\nProxyPass / balancer://" + balancer + "/\n</VirtualHost>\n"
	}
	for _, c := range []struct{ name, text, want string }{
		{"of another port", "Listen 80\nListen 81\n" + host("81", "www.shop.example *.shop.example", "two") + host("81", "b.example", "three") + host("80", "www.shop.example", "one") + host("80", "api.shop.example", "four"),
			"{hosts: [www.shop.example *.shop.example *], ports: [81], action: route, balancer: two}\n{hosts: [b.example], ports: [81], action: route, balancer: three}\n" +
				"{hosts: [www.shop.example], ports: [80], action: route, balancer: one}\n{hosts: [api.shop.example], ports: [80], action: route, balancer: four}\n" +
				"{hosts: [*.shop.example b.example *], ports: [80], when: [{field: host, regex: ^(www\\.shop\\.example|api\\.shop\\.example)$, not: true}], action: route, balancer: one}"},
		{"of a host with the same rules", "Listen 80\n" + host("80", "a.example", "one") + host("80", "api.shop.example", "two") + host("80", "*.shop.example", "one"),
			"{hosts: [a.example *], action: route, balancer: one}\n{hosts: [api.shop.example], action: route, balancer: two}\n" +
				"{hosts: [*.shop.example], when: [{field: host, regex: ^(api\\.shop\\.example)$, not: true}], action: route, balancer: one}"},
	} {
		r := migratetest.ConvertText(t, c.text)
		if got := migratetest.ListItems(t, r, "shared.rules"); got != c.want {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, got, c.want)
		}
	}
}

// The settings of a wildcard virtual host must not apply to an earlier host whose name it matches.
func TestWildcardHostExcludesEarlierHosts(t *testing.T) {
	host := func(name, directives string) string {
		return "<VirtualHost *:80>\nServerAlias " + name + "\n" + directives + "\n</VirtualHost>\n"
	}
	for _, pattern := range []string{"*.shop.example", "api.*", "ap?.shop.example"} {
		r := migratetest.ConvertText(t, "Listen 80\n"+host("www.example", "ProxyPass / balancer://www/")+host("api.shop.example", "ProxyPass / balancer://api/")+host(pattern, "ProxyPass / balancer://shop/\nHeader set A b"))
		want := "\n{hosts: [" + pattern + `], when: [{field: host, regex: ^(api\.shop\.example)$, not: true}], action: route, balancer: shop}`
		want += strings.Replace(want, "action: route, balancer: shop", "response_headers: {set: {A: b}}", 1)
		if got := migratetest.ListItems(t, r, "shared.rules"); !strings.HasSuffix(got, want) || migratetest.ManualSteps(r) != "" {
			t.Errorf("rules:\n%s\nwant them to end with%s\n%s", got, want, r.Report(false))
		}
	}
}

// Each listen address serves exactly the virtual hosts that httpd would consider for it.
func TestAddressSelectsVirtualHosts(t *testing.T) {
	host := func(address, balancer string) string {
		return "<VirtualHost " + address + ">\nServerName a.example\nProxyPass / balancer://" + balancer + "/\n</VirtualHost>\n"
	}
	inner, outer := host("10.0.0.1:80", "one"), host("192.0.2.1:80", "two")
	const apart = "{ports: [80], action: route, balancer: one}\n{ports: [1], action: route, balancer: two}"
	const both = "{address: 10.0.0.1:80, rules_port: 80}\n{address: 192.0.2.1:80, rules_port: 1}"
	for _, c := range []struct{ name, text, listeners, rules, manual string }{
		{"two", "Listen 10.0.0.1:80\nListen 192.0.2.1:80\n" + inner + outer, both, apart, ""},
		{"two of one Listen", "Listen 80\n" + inner + outer, both, apart, ""},
		{"two with the same hosts", "Listen 10.0.0.1:80\nListen 192.0.2.1:80\n" + host("*:80", "one"), "{address: 10.0.0.1:80}\n{address: 192.0.2.1:80}", "{action: route, balancer: one}", ""},
		{"one and all others", "Listen 80\n" + host("*:80", "two") + inner, "{address: 10.0.0.1:80}", "{action: route, balancer: one}", "VirtualHost"},
		{"loopback and all others", "Listen 80\n" + host("127.0.0.1:80", "one") + host("*:80", "two"), "{address: :80}", "{action: route, balancer: two}", "VirtualHost"},
		{"localhost and all others", "Listen 80\n" + host("localhost:80", "one") + host("*:80", "two"), "{address: :80}", "{action: route, balancer: two}", "VirtualHost"},
		{"no Listen", host("*:80", "one"), "{address: :80}", "{action: route, balancer: one}", ""},
		{"no Listen and no port", host("*", "one"), "{address: :80}", "{action: route, balancer: one}", ""},
		{"no Listen and no virtual host", "ProxyPass / balancer://one/\n", "{address: :80}", "{action: route, balancer: one}", ""},
		{"no Listen for loopback", "ProxyPass / balancer://one/\n" + host("127.0.0.1:80", "one"), "{address: 127.0.0.1:80}", "{action: route, balancer: one}", "(assumed) Listen"},
		{"no Listen for two addresses", inner + outer, both, apart, ""},
		{"a Listen for another port", "Listen 81\n" + host("*:81", "one") + host("*:80", "two"), "{address: :81}", "{action: route, balancer: one}", "VirtualHost"},
		{"one that is named better", "Listen 10.0.0.1:80\n" + host("*:80", "two") + inner, "{address: 10.0.0.1:80}", "{action: route, balancer: one}", "VirtualHost"},
		{"all ports", "Listen 80\nListen 81\n" + host("*", "two") + host("*:80", "one"), "{address: :80, rules_port: 80}\n{address: :81, rules_port: 81}",
			"{ports: [81], action: route, balancer: two}\n{ports: [80], action: route, balancer: one}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.ConvertText(t, c.text)
			for path, want := range map[string]string{"traffic.listeners": c.listeners, "shared.rules": c.rules} {
				if got := migratetest.ListItems(t, r, path); got != want {
					t.Errorf("%s:\n%s\nwant\n%s", path, got, want)
				}
			}
			if got := migratetest.ManualSteps(r); got != c.manual {
				t.Errorf("by hand: %q, want %q\n%s", got, c.manual, r.Report(true))
			}
		})
	}
}

// A TLS port never falls back to plain HTTP, and no <Location> lifts the client certificate
// requirement of its host.
func TestTLSRequirementsAreNotWeakened(t *testing.T) {
	const open = "<VirtualHost *:443>\nServerName a.example\nSSLEngine on\nProxyPass / balancer://one/\n</VirtualHost>\n"
	if r := migratetest.ConvertText(t, "Listen 443\n"+open); migratetest.ListItems(t, r, "traffic.listeners") != "" || migratetest.ManualSteps(r) != "SSLEngine" {
		t.Errorf("without a certificate: %s\n%s", r.Document, r.Report(true))
	}
	r := migratetest.ConvertText(t, "Listen 443\nSSLCertificateFile /etc/all.pem\nSSLCACertificateFile /etc/ca.pem\n"+open+
		strings.Replace(strings.Replace(open, "a.", "b.", 1), "ProxyPass", "SSLVerifyClient require\n<Location /x>\nSSLVerifyClient none\n</Location>\nProxyPass", 1))
	if got := migratetest.ListItems(t, r, "traffic.listeners"); !strings.Contains(got, "cert_file: /etc/all.pem") {
		t.Errorf("the certificate of all hosts is lost: %s", got)
	}
	const want = "{hosts: [a.example *], action: route, balancer: one}\n{hosts: [b.example], action: route, balancer: one, client_certificate: required}"
	if got := migratetest.ListItems(t, r, "shared.rules"); got != want {
		t.Errorf("rules:\n%s\nwant\n%s", got, want)
	}
}

// The report suggests `quorate hold` as the replacement for a maintenance file, and identifies the
// section whose restriction is lost. AllowEncodedSlashes in the main server is omitted, because
// virtual hosts do not inherit it.
func TestOmittedDirectivesAreExplained(t *testing.T) {
	r := migratetest.ConvertText(t, "Listen 80\nAllowEncodedSlashes NoDecode\n<VirtualHost *:80>\nRewriteEngine On\nRewriteCond /var/www/closed -f\nRewriteRule ^ - [R=503,L]\n"+
		"<Else>\nRequire all denied\n</Else>\nProxyPass / balancer://one/\n</VirtualHost>\n")
	report := migratetest.UnwrappedReport(r, false)
	if strings.Contains(string(r.Document), "encoded_slash") || !strings.Contains(report, "quorate hold --context / --page FILE") || !strings.Contains(report, result.RestrictionClosed+"the conversion is not verified in a virtual host") {
		t.Errorf("%s\n%s", r.Document, report)
	}
}

// httpd passes on the forwarding headers of a front-end load balancer even if it is not configured
// as trusted, so the report must advise setting traffic.trusted_proxies.
func TestFrontEndLoadBalancerIsDetected(t *testing.T) {
	for text, want := range map[string]bool{"": false, "LogFormat %{X-Forwarded-For}i front\n": true, "RemoteIPHeader X-Forwarded-For\nRemoteIPInternalProxy 10.0.0.0/8\n": false, "RemoteIPProxyProtocol On\n": false} {
		r := migratetest.ConvertText(t, "Listen 80\n"+text+"<VirtualHost *:80>\nProxyPass / http://10.0.0.1/\n</VirtualHost>\n")
		if got := strings.Contains(migratetest.UnwrappedReport(r, false), "list its networks in traffic.trusted_proxies"); got != want {
			t.Errorf("%q:\n%s", text, r.Report(false))
		}
	}
}

// A RewriteCond on X-Forwarded-Proto tests the header, which can be absent, even if the front-end load
// balancer is trusted.
func TestRedirectBehindProxy(t *testing.T) {
	const host = "Listen 80\n<VirtualHost *:80>\nRewriteEngine On\nRewriteCond %{HTTP:X-Forwarded-Proto} !https\nRewriteRule ^ https://%{HTTP_HOST}%{REQUEST_URI} [R=301,L]\nProxyPass / http://10.0.0.1/\n</VirtualHost>\n"
	for trust, want := range map[string]string{
		"": "when: [{header: X-Forwarded-Proto, regex: https, not: true}], action: redirect",
		"RemoteIPHeader X-Forwarded-For\nRemoteIPInternalProxy 10.0.0.0/8\n": "when: [{header: X-Forwarded-Proto, regex: https, not: true}], action: redirect",
	} {
		r := migratetest.ConvertText(t, trust+host)
		if got := migratetest.ListItems(t, r, "shared.rules"); migratetest.ManualSteps(r) != "" || !strings.Contains(got, want) {
			t.Errorf("%s\nwant %s\n%s", got, want, r.Report(false))
		}
	}
}

// quorate rewrites the worker's address and the replaced prefix in responses. Any other
// ProxyPassReverse mapping becomes a header edit.
func TestOtherReverseMappingsBecomeEdits(t *testing.T) {
	for text, want := range map[string]string{
		"ProxyPassReverse /new http://10.0.0.1:80/app\nProxyPassReverse / http://a.example/": "",
		"ProxyPassReverse /local http://127.0.0.1:9000/":                                     "",
		"ProxyPassReverse /new http://internal.name:8080/app":                                `regex: ^(?:http://internal\.name:8080/app), replacement: /new}`,
		"ProxyPassReverseCookiePath /other /new":                                             "/other[^;]*, replacement: $1/new}",
		"ProxyPassReverseCookieDomain inner a.example":                                       "inner[^;]*, replacement: $1a.example}",
		"<Location /new>\nProxyPassReverse http://10.0.0.9/app\n</Location>":                 `regex: ^(?:http://10\.0\.0\.9/app), replacement: /new}`,
		"SSLEngine on\nSSLCertificateFile /etc/a.pem\nProxyPassReverse / http://a.example/":  `regex: ^(?:http://a\.example/), replacement: /}`,
	} {
		r := migratetest.ConvertText(t, "Listen 80\n<VirtualHost *:80>\nServerName a.example\nProxyPass /new http://10.0.0.1/app\nProxyPass /local http://localhost:9000/\n"+text+"\n</VirtualHost>\n")
		if got := migratetest.ListItems(t, r, "shared.rules"); migratetest.ManualSteps(r) != "" || !strings.Contains(got, want) || strings.Contains(got, "edit") != (want != "") {
			t.Errorf("%s:\n%s\nwant %q\n%s", text, got, want, r.Report(false))
		}
	}
}

func TestWebSocketRequestsGetTheirOwnRoute(t *testing.T) {
	r := migratetest.ConvertText(t, "Listen 80\nRewriteEngine On\nRewriteCond %{HTTP:Upgrade} websocket [NC]\nRewriteRule ^/?(.*) ws://a:9002/$1 [P,L]\nProxyPass / ajp://a/\n")
	const want = "{when: [{header: Upgrade, regex: (?i)websocket}], action: route, balancer: a-9002, rewrite_response: false}\n{action: route, balancer: a}"
	if got := migratetest.ListItems(t, r, "shared.rules"); got != want || migratetest.ManualSteps(r) != "" || strings.Contains(string(r.Document), "protocols") {
		t.Errorf("rules:\n%s\nwant\n%s\n%s", got, want, r.Document)
	}
}

// Both balancer members and single ProxyPass addresses become static workers.
func TestBalancerMembersBecomeStaticWorkers(t *testing.T) {
	for _, c := range []struct{ name, text, workers, rules, manual string }{
		{"a balancer", "<Proxy balancer://Tomcats>\nBalancerMember ajp://10.0.0.1:8009 route=t1\nBalancerMember ajp://10.0.0.2:8009 route=t2 loadfactor=3 ping=5 retry=10\n" +
			"BalancerMember ajp://10.0.0.3:8009 route=t3 status=+H timeout=30\nProxySet stickysession=JSESSIONID|jsessionid\n</Proxy>\nProxyPass /shop balancer://tomcats/shop",
			`{name: t1, url: ajp://10.0.0.1:8009, contexts: [/shop], balancer: tomcats, load: 33}
{name: t2, url: ajp://10.0.0.2:8009, contexts: [/shop], balancer: tomcats}
{name: t3, url: ajp://10.0.0.3:8009, contexts: [/shop], balancer: tomcats, load: 0, response_timeout: 30s}`,
			"{path_prefix: /shop, action: route, balancer: tomcats}\n{action: reject}", ""},
		{"a cookie of httpd", "Header add Set-Cookie \"ROUTEID=.%{BALANCER_WORKER_ROUTE}e; path=/\" env=BALANCER_ROUTE_CHANGED\n" +
			"<Proxy balancer://b>\nBalancerMember http://10.0.0.1:80 route=1\n</Proxy>\nProxyPass / balancer://b/ stickysession=ROUTEID",
			"{name: 1, url: http://10.0.0.1:80, contexts: [/], balancer: b, affinity_cookie: ROUTEID}", "{action: route, balancer: b, rewrite_response: false}", ""},
		{"two session cookies", "<Proxy balancer://a>\nBalancerMember http://10.0.0.1 route=a1\nProxySet stickysession=SID\n</Proxy>\n" +
			"<Proxy balancer://b>\nBalancerMember http://10.0.0.2 route=b1\nProxySet stickysession=JSESSIONID\n</Proxy>\nProxyPass /a balancer://a/a\nProxyPass / balancer://b/",
			"{name: a1, url: http://10.0.0.1, contexts: [/a], balancer: a}\n{name: b1, url: http://10.0.0.2, contexts: [/], balancer: b}",
			"{path_prefix: /a, action: route, balancer: a, rewrite_response: false}\n{action: route, balancer: b, rewrite_response: false}", ""},
		{"two balancers with the same routes", "<Proxy balancer://a>\nBalancerMember http://10.0.0.1 route=n1\nProxySet stickysession=JSESSIONID|jsessionid\n</Proxy>\n" +
			"<Proxy balancer://b>\nBalancerMember http://10.0.0.2 route=n1\nBalancerMember http://10.0.0.3 route=n3\nProxySet stickysession=JSESSIONID|jsessionid\n</Proxy>\n" +
			"ProxyPass /a balancer://a/a\nProxyPass / balancer://b/",
			"{name: n1, url: http://10.0.0.1, contexts: [/a], balancer: a}\n{name: n1-2, url: http://10.0.0.2, contexts: [/], balancer: b, affinity_cookie: ROUTEID}\n" +
				"{name: n3, url: http://10.0.0.3, contexts: [/], balancer: b, affinity_cookie: ROUTEID}",
			"{path_prefix: /a, action: route, balancer: a, rewrite_response: false}\n{action: route, balancer: b, rewrite_response: false}", ""},
		{"an address that is none", "ProxyPass / http://10.0.0.1:99999/", "", "{action: route, balancer: 10.0.0.1-99999, rewrite_response: false}", "ProxyPass"},
		{"an address", "ProxyPass /api http://10.0.0.5:9000/v1 timeout=5\nProxyPassReverse /api http://10.0.0.5:9000/v1",
			"{name: 10.0.0.5-9000, url: http://10.0.0.5:9000, contexts: [/v1], balancer: 10.0.0.5-9000, response_timeout: 5s}",
			"{path_prefix: /api, action: route, balancer: 10.0.0.5-9000, replace_prefix: /v1}\n{action: reject}", ""},
		{"the path of others stays", "ProxyPass /a http://10.0.0.5/a\nProxyPass / http://10.0.0.5/base/",
			"{name: 10.0.0.5, url: http://10.0.0.5, contexts: [/a /base], balancer: 10.0.0.5}",
			"{path_prefix: /a, action: route, balancer: 10.0.0.5, rewrite_response: false}\n{action: route, balancer: 10.0.0.5, replace_prefix: /base/, rewrite_response: false}", ""},
		{"equal balancers", "<Proxy balancer://a>\nBalancerMember http://10.0.0.1 route=1\n</Proxy>\n<Proxy balancer://b>\nBalancerMember http://10.0.0.1 route=1\n</Proxy>\nProxyPass /a balancer://a/a\nProxyPass /b balancer://b/b",
			"{name: 1, url: http://10.0.0.1, contexts: [/a /b], balancer: a}", "{path_prefix: /a, action: route, balancer: a, rewrite_response: false}\n{path_prefix: /b, action: route, balancer: a, rewrite_response: false}\n{action: reject}", ""},
		{"unknown protocol", "<Proxy balancer://a>\nBalancerMember fcgi://10.0.0.1\n</Proxy>\nProxyPass /a balancer://a/a", "", "{path_prefix: /a, action: route, balancer: a}\n{action: reject}", "BalancerMember"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.ConvertText(t, "Listen 80\n"+c.text+"\n")
			if got := migratetest.ListItems(t, r, "shared.workers"); got != c.workers {
				t.Errorf("workers:\n%s\nwant\n%s", got, c.workers)
			}
			if got := migratetest.ListItems(t, r, "shared.rules"); got != c.rules {
				t.Errorf("rules:\n%s\nwant\n%s", got, c.rules)
			}
			if got := migratetest.ManualSteps(r); got != c.manual {
				t.Errorf("by hand: %q, want %q\n%s", got, c.manual, r.Report(true))
			}
		})
	}
}

func TestVirtualHostsInheritTLS(t *testing.T) {
	const cert, on = "SSLCertificateFile /etc/a.pem\nSSLCertificateKeyFile /etc/a.key\n", "SSLEngine on\n"
	const secure, plain = "{address: :443, protocols: [http/1.1], tls: {cert_file: /etc/a.pem, key_file: /etc/a.key}}", "{address: :443}"
	for _, c := range []struct{ main, host, want, manual string }{
		{cert, on, secure, ""}, {"", cert + on, secure, ""}, {cert + on, "", secure, ""}, {cert + on, "SSLEngine off\n", plain, ""},
	} {
		r := migratetest.ConvertText(t, "Listen 443\n"+c.main+"<VirtualHost *:443>\nServerName a.example\n"+c.host+"ProxyPass / http://10.0.0.1/\n</VirtualHost>\n")
		if got := migratetest.ListItems(t, r, "traffic.listeners"); got != c.want || migratetest.ManualSteps(r) != c.manual {
			t.Errorf("%q, in the host %q: %s, by hand %q", c.main, c.host, got, migratetest.ManualSteps(r))
		}
	}
}

// A virtual host that only redirects to https does not conflict with the other hosts over a global
// setting.
func TestRedirectOnlyHostsDoNotAffectGlobalSettings(t *testing.T) {
	for _, all := range []string{"Redirect / https://a.example/", "RewriteEngine On\nRewriteRule ^ https://%{HTTP_HOST}%{REQUEST_URI} [R,L]"} {
		r := migratetest.ConvertText(t, "Listen 80\nListen 81\n<VirtualHost *:80>\nServerName a.example\n"+all+"\n</VirtualHost>\n"+
			"<VirtualHost *:81>\nServerName a.example\nAllowEncodedSlashes NoDecode\nProxyPreserveHost On\nProxyPass / http://10.0.0.1/\n</VirtualHost>\n")
		if m := migratetest.ManualSteps(r); m != "" || !strings.Contains(string(r.Document), "encoded_slash: keep") || strings.Contains(string(r.Document), "preserve_host") {
			t.Errorf("by hand: %s\n%s", m, r.Document)
		}
	}
}

func TestThousandsOfHostsYieldValidRules(t *testing.T) {
	testenv.SkipIfShort(t)
	var b strings.Builder
	b.WriteString("Listen 80\nHeader set X-A 1\n")
	for i := range 3000 {
		fmt.Fprintf(&b, "<VirtualHost *:80>\nServerName h%d.example\nProxyPass / balancer://b%d/\n</VirtualHost>\n", i, i%1000)
	}
	r := migratetest.ConvertText(t, b.String())
	if n := strings.Count(migratetest.ListItems(t, r, "shared.rules"), "\n") + 1; n != 1001 {
		t.Errorf("%d rules", n)
	}
}

// httpd rewrites responses only for a ProxyPassReverse or a ProxyPassReverseCookiePath.
func TestRewriteResponseFollowsProxyPassReverse(t *testing.T) {
	const pass, route = "ProxyPass /auth http://w/\n", "{path_prefix: /auth, action: route, balancer: w, replace_prefix: /"
	const on, off = route + "}", route + ", rewrite_response: false}"
	for _, c := range []struct{ main, host, want string }{
		{"", pass, off},
		{"", pass + "ProxyPassReverse /auth/ http://w/", on},
		{"ProxyPassReverse /auth http://w/\n", pass, on},
		{"", pass + "ProxyPassReverseCookiePath /x /auth/x", on},
		{"", pass + "ProxyPassReverse /other http://w/other", off},
		{"", pass + "<Location /auth>\nProxyPassReverse http://w/\n</Location>", on},
		{"", pass + "<Location /other>\nProxyPassReverse http://w/\n</Location>", off},
		{"", pass + "ProxyPassReverse /auth http://w/\nProxyPass / http://v/", on},
		{"", "ProxyPass /a http://w/a", "{path_prefix: /a, action: route, balancer: w, rewrite_response: false}"},
		{"", "ProxyPass /a http://w/a\nProxyPassReverse / http://w:80/", "{path_prefix: /a, action: route, balancer: w}"},
		{"", "ProxyPass /a ajp://w/a", "{path_prefix: /a, action: route, balancer: w}"},
	} {
		r := migratetest.ConvertText(t, "Listen 80\n"+c.main+"<VirtualHost *:80>\n"+c.host+"\n</VirtualHost>\n")
		if got, _, _ := strings.Cut(migratetest.ListItems(t, r, "shared.rules"), "\n"); got != c.want {
			t.Errorf("%s%s\nfirst rule %s, want %s", c.main, c.host, got, c.want)
		}
	}
}

func TestHTTP2WorkersKeepTheirProtocol(t *testing.T) {
	r := migratetest.ConvertText(t, "ProxyPass /a h2c://10.0.0.5/a\nProxyPass /b http://10.0.0.5/b")
	if got := migratetest.ListItems(t, r, "shared.applications"); got != "{context: /a, balancer: 10.0.0.5-h2, protocol: h2}" {
		t.Errorf("got %s", got)
	}
}
