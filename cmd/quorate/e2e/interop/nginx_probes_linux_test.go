//go:build check

package interop

import (
	"crypto/tls"
	"strings"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// nginxProbes has the probes for each pair of docs/nginx.md, by heading. They run in order.
// The page's clients in 10.1.0.0/24 are in 127.1.0.0/24 here.
var nginxProbes = map[string][]nginxProbe{
	"A typical configuration": {
		{
			do:      onAnyWorker(requesting("GET https://shop.example/document?type=text/css&length=2000", "Accept-Encoding: gzip")),
			nginx:   proxyFacts{"Content-Encoding": ""},
			quorate: proxyFacts{"Content-Encoding": "gzip"},
			stated:  "nginx compresses only HTML here",
		},
		{
			do:      requesting("GET /cart?a=1"),
			both:    proxyFacts{"Location": "https://shop.example/cart?a=1"},
			nginx:   proxyFacts{"status": "301"},
			quorate: proxyFacts{"status": "308"},
			stated:  "status 308 instead of 301",
		},
		{
			do:   onAnyWorker(requesting("GET https://shop.example/cart?a=1")),
			both: proxyFacts{"target": "GET /cart?a=1", "protocol": "HTTP/2.0", "worker Host": "shop.example", "worker X-Forwarded-For": "127.0.0.1", "worker X-Forwarded-Proto": "https"},
		},
		{do: requesting("GET https://shop.example/static/site.css"), both: proxyFacts{"body": "p {}"}},
		{
			do:   onAnyWorker(requesting("GET https://shop.example/document?type=text/html&length=2000", "Accept-Encoding: gzip")),
			both: proxyFacts{"Content-Encoding": "gzip"},
		},
		{do: onAnyWorker(uploading("https://shop.example/", 10<<20)), both: proxyFacts{"status": "200", "size": "10485760"}},
		{do: uploading("https://shop.example/", 10<<20+1), both: proxyFacts{"status": "413"}},
		{
			do:   repeating(4, "worker", requesting("GET https://shop.example/")),
			both: proxyFacts{"values": "app-1 app-1 app-2 app-2"},
		},
		{
			do:      repeating(4, "worker", requesting("GET https://shop.example/", "Cookie: JSESSIONID=A.app-2")),
			nginx:   proxyFacts{"values": "app-1 app-1 app-2 app-2"},
			quorate: proxyFacts{"values": "app-2 app-2 app-2 app-2"},
			stated:  "Sessions are sticky",
		},
	},
	"Defaults that differ": {
		{
			do:      uploading("/", 1<<20+1),
			nginx:   proxyFacts{"status": "413"},
			quorate: proxyFacts{"status": "200"},
			stated:  "| 413 | No limit |",
		},
		{
			do:      requesting("GET /"),
			nginx:   proxyFacts{"worker Host": "tomcat"},
			quorate: proxyFacts{"worker Host": "shop.example"},
			stated:  "| The name in `proxy_pass` | The client's `Host` |",
		},
		{
			do:      requesting("GET /", "X-Forwarded-For: 192.0.2.1"),
			nginx:   proxyFacts{"worker X-Forwarded-For": "192.0.2.1"},
			quorate: proxyFacts{"worker X-Forwarded-For": "127.0.0.1"},
			stated:  "| Whatever the client sent | The client's address |",
		},
		{
			do:      requesting("GET /"),
			nginx:   proxyFacts{"worker protocol": "HTTP/1.0"},
			quorate: proxyFacts{"worker protocol": "HTTP/1.1"},
			stated:  "| HTTP/1.0, a connection for each request | HTTP/1.1 with keep-alive |",
		},
		{
			do:      reusingConnections,
			nginx:   proxyFacts{"reused": "false"},
			quorate: proxyFacts{"reused": "true"},
			stated:  "a connection for each request",
		},
		{
			do:      withoutServerVersion,
			nginx:   proxyFacts{"Server": "nginx"},
			quorate: proxyFacts{"Server": "worker"},
			stated:  "| `nginx` | The worker's, if any |",
		},
		{
			do:      requesting("GET /a/../b"),
			nginx:   proxyFacts{"status": "200"},
			quorate: proxyFacts{"status": "400"},
			stated:  "`/../` or `%2F` | Forwarded | 400 |",
		},
		{
			do:      requesting("GET /a%2Fb"),
			nginx:   proxyFacts{"status": "200"},
			quorate: proxyFacts{"status": "400"},
			stated:  "`/../` or `%2F` | Forwarded | 400 |",
		},
		{
			do:      requesting("GET /", "Cookie: a="+strings.Repeat("a", 9000)),
			nginx:   proxyFacts{"status": "400"},
			quorate: proxyFacts{"status": "200"},
			stated:  "over 8 KiB | 400 | Forwarded",
		},
		{do: requesting("GET /", "Api_Key: 1"), both: proxyFacts{"status": "200", "worker Api_key": ""}},
		{
			do:      requesting("TRACE /"),
			both:    proxyFacts{"status": "405"},
			nginx:   proxyFacts{"Cache-Control": ""},
			quorate: proxyFacts{"Cache-Control": "no-store"},
			stated:  "own redirects and errors | None | `no-store` |",
		},
		{
			do:      afterStopping(requesting("GET /"), "10.0.0.11:8080"),
			nginx:   proxyFacts{"status": "502"},
			quorate: proxyFacts{"status": "503"},
			stated:  "| 502 | 503, after",
		},
	},
	"listen, ssl_certificate, ssl_certificate_key, ssl_protocols": {
		{
			do:      requesting("GET https://shop.example/"),
			both:    proxyFacts{"status": "200"},
			nginx:   proxyFacts{"protocol": "HTTP/1.1"},
			quorate: proxyFacts{"protocol": "HTTP/2.0"},
			stated:  "offers HTTP/2 by default",
		},
		{
			do:   proxyRequest{line: "GET https://shop.example/", maxTLS: tls.VersionTLS12}.send,
			both: proxyFacts{"status": "TLS alert"},
		},
	},
	"ssl_verify_client, ssl_client_certificate": {
		{do: proxyRequest{line: "GET https://shop.example/", certificate: true}.send, both: proxyFacts{"status": "200", "worker X-Subject": "CN=alice"}},
		{
			do:      proxyRequest{line: "GET https://shop.example/", maxTLS: tls.VersionTLS12}.send,
			nginx:   proxyFacts{"status": "400"},
			quorate: proxyFacts{"status": "TLS alert"},
			stated:  "400 from nginx, but a failed handshake from quorate",
		},
	},
	"server_name": {
		{do: requesting("GET /"), both: proxyFacts{"worker": "app-1"}},
		{do: requesting("GET http://ann.blog.example/"), both: proxyFacts{"worker": "app-2"}},
		{
			do:      requesting("GET http://other.example/"),
			nginx:   proxyFacts{"status": "200"},
			quorate: proxyFacts{"status": "404"},
			stated:  "whereas quorate responds with 404",
		},
	},
	"location": {
		{do: requesting("GET /docs/a"), both: proxyFacts{"Location": "/prefix"}},
		{do: requesting("GET /docs/api/a"), both: proxyFacts{"Location": "/longer"}},
		{do: requesting("GET /docs/start"), both: proxyFacts{"Location": "/exact"}},
		{do: requesting("GET /docs/start/a"), both: proxyFacts{"Location": "/prefix"}},
		{do: requesting("GET /docs/api/a.PDF"), both: proxyFacts{"Location": "/pattern"}},
		{do: requesting("GET /docs2"), both: proxyFacts{"Location": "/prefix"}},
		{do: requesting("GET /docs/api2"), both: proxyFacts{"Location": "/longer"}},
		{
			do:      requesting("GET /docs/start;a=1"),
			nginx:   proxyFacts{"Location": "/prefix"},
			quorate: proxyFacts{"Location": "/exact"},
			stated:  "is an exact match only in quorate",
		},
	},
	"return": {
		{do: requesting("GET /sale?a=1"), both: proxyFacts{"status": "301", "Location": "https://shop.example/offers"}},
		{do: requesting("GET /internal/a"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET /internal.jsp"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET /ping"), both: proxyFacts{"status": "200", "body": "pong\n"}},
	},
	"rewrite": {
		{do: requesting("GET /products/7?a=1"), both: proxyFacts{"target": "GET /shop/product.do?id=7&a=1"}},
		{do: requesting("GET /products/7"), both: proxyFacts{"target": "GET /shop/product.do?id=7"}},
		{do: requesting("GET /old/a/b?c=1"), both: proxyFacts{"status": "301", "Location": "/new/a/b?c=1"}},
	},
	"if, map": {
		{do: repeating(2, "worker", requesting("GET /")), both: proxyFacts{"values": "app-1 app-1"}},
		{do: repeating(2, "worker", requesting("GET /", "Cookie: beta=1")), both: proxyFacts{"values": "app-2 app-2"}},
		{do: requesting("GET /", "Cookie: JSESSIONID=A.app-2"), both: proxyFacts{"worker": "app-1"}},
		{do: requesting("GET /", "User-Agent: BadBot/1"), both: proxyFacts{"status": "403"}},
	},
	"proxy_pass": {
		{do: requesting("GET /api/a?b=1"), both: proxyFacts{"worker": "app-2", "target": "GET /v2/a?b=1"}},
		{do: repeating(2, "worker", requesting("GET /cart")), both: proxyFacts{"values": "app-1 app-1"}},
		{
			do:      requesting("GET /api"),
			nginx:   proxyFacts{"status": "301", "worker": ""},
			quorate: proxyFacts{"status": "200", "worker": "app-1"},
			stated:  "nginx redirects `/api` to `/api/`",
		},
		{do: requesting("GET /cart", "Cookie: JSESSIONID=A.app-2"), both: proxyFacts{"worker": "app-1"}},
		{do: requesting("GET /v2/a"), both: proxyFacts{"worker": "app-1"}},
		{
			do:      afterStopping(requesting("GET /cart"), "10.0.0.11:8080"),
			both:    proxyFacts{"worker": ""},
			nginx:   proxyFacts{"status": "502"},
			quorate: proxyFacts{"status": "503"},
			stated:  "only the requests that its rules send to it",
		},
	},
	"proxy_pass with stripped prefixes": {
		{do: requestingFrom("127.1.0.8", "GET /admin/users"), both: proxyFacts{"worker": "app-1", "target": "GET /users"}},
		{do: requesting("GET /admin/users"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET /users"), both: proxyFacts{"status": "404", "worker": ""}},
		{
			do:      requesting("GET /admin"),
			nginx:   proxyFacts{"status": "301"},
			quorate: proxyFacts{"status": "403"},
			stated:  "also covers `/admin` itself",
		},
		{do: requesting("GET /users", "Cookie: JSESSIONID=A.app-1"), both: proxyFacts{"status": "404", "worker": ""}},
		{do: requesting("GET http://other.example/users"), both: proxyFacts{"status": "404", "worker": ""}},
		{
			do:   requesting("GET /app/users", "Cookie: JSESSIONID=A.app-1"),
			both: proxyFacts{"worker": "app-2", "target": "GET /users", "worker X-Forwarded-Prefix": "/app"},
		},
		{do: requesting("GET /app/redirect?to=/auth/login"), both: proxyFacts{"Location": "/auth/login"}},
		{do: requesting("GET /app/redirect?to=/app/orders"), both: proxyFacts{"Location": "/app/orders"}},
		{
			do:      requesting("GET /app/redirect?to=/orders"),
			nginx:   proxyFacts{"Location": "/orders"},
			quorate: proxyFacts{"Location": "/app/orders"},
			stated:  "adds `/app` to the application's own redirects",
		},
		{do: requesting("GET /auth/login"), both: proxyFacts{"worker": "app-3", "target": "GET /auth/login"}},
	},
	"proxy_set_header": {
		{
			do:   requesting("GET /", "X-Debug: 1", "X-Real-IP: 192.0.2.1"),
			both: proxyFacts{"worker Host": "shop.example", "worker X-Real-Ip": "127.0.0.1", "worker X-Forwarded-Proto": "http", "worker X-Debug": ""},
		},
		{
			do:   requesting("GET /a%20b?c=1", "X-Customer: blue", "X-Tenant: red"),
			both: proxyFacts{"worker X-Original-Uri": "/a%20b?c=1", "worker X-Tenant": "blue"},
		},
		{do: requesting("GET /", "X-Tenant: red"), both: proxyFacts{"status": "200", "worker X-Tenant": ""}},
	},
	"proxy_set_header Upgrade (WebSockets)": {
		{
			do:   requesting("GET /chat", "Connection: upgrade", "Upgrade: websocket"),
			both: proxyFacts{"status": "101", "body": "hello\n"},
		},
		{
			do:      requesting("GET /chat", "Connection: upgrade", "Upgrade: other"),
			nginx:   proxyFacts{"status": "101"},
			quorate: proxyFacts{"status": "200"},
			stated:  "quorate only the listed protocols",
		},
	},
	"add_header, expires, proxy_hide_header": {
		{do: requesting("GET /"), both: proxyFacts{"X-Frame-Options": "DENY", "Cache-Control": "", "X-Powered-By": ""}},
		{do: requesting("GET /images/a"), both: proxyFacts{"X-Frame-Options": "DENY", "Cache-Control": "max-age=3600", "X-Powered-By": ""}},
		{do: requesting("GET /images/missing"), both: proxyFacts{"status": "404"}},
		{
			do:      requesting("GET /missing"),
			both:    proxyFacts{"Cache-Control": ""},
			nginx:   proxyFacts{"X-Frame-Options": ""},
			quorate: proxyFacts{"X-Frame-Options": "DENY"},
			stated:  "also changes a worker's error responses",
		},
		{
			do:      hasExpires,
			nginx:   proxyFacts{"has Expires": "true"},
			quorate: proxyFacts{"has Expires": "false"},
			stated:  "computes no `Expires`",
		},
	},
	"proxy_redirect, proxy_cookie_path, proxy_cookie_domain": {
		{
			do:   requesting("GET /store/checkout"),
			both: proxyFacts{"target": "GET /shop/checkout", "Location": "/store/pay", "Set-Cookie": "cart=1; Path=/store/; Domain=shop.example"},
		},
	},
	"proxy_read_timeout": {
		{do: beforeDefaultTimeout(requesting("GET /suggest/hang-once")), both: proxyFacts{"status": "504", "early": "true"}},
	},
	"client_max_body_size": {
		{do: uploading("/", 1<<20), both: proxyFacts{"status": "200"}},
		{do: uploading("/", 1<<20+1), both: proxyFacts{"status": "413"}},
		{do: uploading("/upload/", 5<<20), both: proxyFacts{"status": "200"}},
		{do: uploading("/upload/", 5<<20+1), both: proxyFacts{"status": "413"}},
	},
	"proxy_buffering, proxy_request_buffering": {
		{do: streaming("GET", "/live/stream", e2ekit.Timeout), both: proxyFacts{"streamed": "true"}},
		{do: streaming("POST", "/live/stream", e2ekit.Timeout), both: proxyFacts{"streamed": "true"}},
		{
			do:      streaming("GET", "/stream", time.Second),
			nginx:   proxyFacts{"streamed": "false"},
			quorate: proxyFacts{"streamed": "true"},
			stated:  "streams responses and uploads on every path",
		},
		{
			do:      streaming("POST", "/stream", time.Second),
			nginx:   proxyFacts{"streamed": "false"},
			quorate: proxyFacts{"streamed": "true"},
			stated:  "streams responses and uploads on every path",
		},
	},
	"proxy_cache, proxy_cache_path, proxy_cache_valid, proxy_cache_use_stale, proxy_cache_lock": {
		{do: requesting("GET /catalog/a"), both: proxyFacts{"status": "200", "worker": "app-1"}},
		{do: requesting("GET /catalog/a"), both: proxyFacts{"status": "200", "worker": ""}},
		{do: repeating(2, "worker", requesting("GET /catalog/private")), both: proxyFacts{"values": "app-1 app-1"}},
		{do: repeating(2, "worker", requesting("GET /cart")), both: proxyFacts{"values": "app-1 app-1"}},
		{
			do:      repeating(1, "worker", requesting("GET /catalog/a", "Cookie: cart=1")),
			nginx:   proxyFacts{"values": ""},
			quorate: proxyFacts{"values": "app-1"},
			stated:  "gives a stored page to a request with cookies too",
		},
	},
	"proxy_ssl_verify, proxy_ssl_trusted_certificate": {
		{do: requesting("GET /"), both: proxyFacts{"status": "200", "worker": "app-3"}},
	},
	"upstream, server, weight, backup": {
		{do: repeating(5, "worker", requesting("GET /")), both: proxyFacts{"values": "app-1 app-1 app-1 app-1 app-2"}},
		{
			do:   afterStopping(requesting("GET /"), "10.0.0.11:8080", "10.0.0.12:8080"),
			both: proxyFacts{"status": "200", "worker": "app-3"},
		},
	},
	"least_conn": {
		{do: besideBusyWorker, both: proxyFacts{"to the busy worker": "0", "distinct": "1"}},
	},
	"ip_hash, hash, sticky": {
		{do: returningCookie, both: proxyFacts{"stays": "true", "cookie": ""}},
		{do: repeating(4, "worker", requesting("GET /")), both: proxyFacts{"distinct": "1"}},
	},
	"proxy_next_upstream": {
		{
			do:      onAnyWorker(requesting("GET /busy-once")),
			nginx:   proxyFacts{"status": "200", "attempts": "2"},
			quorate: proxyFacts{"status": "503", "attempts": "1"},
			stated:  "after a 5xx response",
		},
		{
			do:      onAnyWorker(requesting("GET /hang-once")),
			nginx:   proxyFacts{"status": "200", "attempts": "2"},
			quorate: proxyFacts{"status": "504", "attempts": "1"},
			stated:  "or after a response timeout",
		},
		{
			do:   afterStopping(repeating(2, "worker", requesting("GET /")), "10.0.0.11:8080"),
			both: proxyFacts{"values": "app-2 app-2"},
		},
	},
	"keepalive, proxy_http_version": {
		{do: reusingConnections, both: proxyFacts{"reused": "true"}},
		{do: requesting("GET /"), both: proxyFacts{"worker protocol": "HTTP/1.1"}},
	},
	"root, alias, index, try_files": {
		{do: requesting("GET /assets/site.css"), both: proxyFacts{"body": "p {}"}},
		{do: requesting("GET /assets/none.css"), both: proxyFacts{"status": "404"}},
		{do: requesting("GET /static/site.css"), both: proxyFacts{"body": "p {}"}},
		{do: requesting("GET /static/none.css"), both: proxyFacts{"target": "GET /static/none.css"}},
		{do: requesting("GET /a/"), both: proxyFacts{"body": "<p>A"}},
		{do: requesting("GET /a"), both: proxyFacts{"status": "301", "Location": "/a/"}},
		{do: requesting("GET /orders/7"), both: proxyFacts{"body": "<p>App"}},
		{
			do:      requesting("GET /assets/.env"),
			nginx:   proxyFacts{"status": "200"},
			quorate: proxyFacts{"status": "404"},
			stated:  "does not serve names that start with a dot",
		},
		{
			do:      requesting("GET /assets/link.html"),
			nginx:   proxyFacts{"status": "200"},
			quorate: proxyFacts{"status": "404"},
			stated:  "symbolic links out of the root",
		},
	},
	"gzip, gzip_types, gzip_min_length, gzip_vary": {
		{
			do:   requesting("GET /document?type=application/json&length=256", "Accept-Encoding: gzip"),
			both: proxyFacts{"Content-Encoding": "gzip", "Vary": "Accept-Encoding"},
		},
		{
			do:   requesting("GET /document?type=application/json&length=255", "Accept-Encoding: gzip"),
			both: proxyFacts{"Content-Encoding": ""},
		},
		{
			do:   requesting("GET /document?type=text/html&length=2000", "Accept-Encoding: gzip"),
			both: proxyFacts{"Content-Encoding": "gzip"},
		},
		{
			do:   requesting("GET /document?type=text/css&length=2000", "Accept-Encoding: gzip"),
			both: proxyFacts{"Content-Encoding": ""},
		},
		{
			do:      requesting("GET /document?type=text/html&length=2000", "Accept-Encoding: zstd"),
			nginx:   proxyFacts{"Content-Encoding": ""},
			quorate: proxyFacts{"Content-Encoding": "zstd"},
			stated:  "also offers zstd",
		},
	},
	"gzip_static, brotli_static": {
		{do: requesting("GET /site.css", "Accept-Encoding: gzip"), both: proxyFacts{"body": "p {}", "Content-Encoding": "gzip"}},
		{do: requesting("GET /site.css"), both: proxyFacts{"body": "p {}", "Content-Encoding": ""}},
	},
	"error_page, proxy_intercept_errors": {
		{
			do:      requesting("GET /error"),
			both:    proxyFacts{"status": "500", "body": "<p>Sorry"},
			nginx:   proxyFacts{"Cache-Control": ""},
			quorate: proxyFacts{"Cache-Control": "no-store"},
			stated:  "adds `Cache-Control: no-store`",
		},
		{do: requesting("GET /missing"), both: proxyFacts{"status": "404", "body": "<p>Page"}},
	},
	"allow, deny": {
		{do: requestingFrom("127.1.0.8", "GET /admin/"), both: proxyFacts{"status": "200"}},
		{do: requestingFrom("127.1.0.7", "GET /admin/"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET /admin/"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET /admin.jsp"), both: proxyFacts{"status": "403"}},
		{do: requestingFrom("127.1.0.7", "GET /admin-api/users"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET /%61dmin;a=1/"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET http://other.example/admin/"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET /admin/", "X-Forwarded-For: 127.1.0.8"), both: proxyFacts{"status": "403"}},
		{do: requesting("GET /"), both: proxyFacts{"status": "200"}},
	},
	"auth_basic, auth_basic_user_file, satisfy": {
		{do: requesting("GET /admin/"), both: proxyFacts{"status": "401"}},
		{do: requesting("GET /admin.jsp"), both: proxyFacts{"status": "401"}},
		{do: requesting("GET /admin-api/users"), both: proxyFacts{"status": "401"}},
		{do: requesting("GET http://other.example/admin/"), both: proxyFacts{"status": "401"}},
		{do: requesting("GET /admin/", basicLogin("alice:wrong")), both: proxyFacts{"status": "401"}},
		{do: requestingFrom("127.1.0.8", "GET /admin/"), both: proxyFacts{"status": "200"}},
		{
			do:      requesting("GET /admin/", basicLogin("alice:secret")),
			both:    proxyFacts{"status": "200"},
			nginx:   proxyFacts{"worker X-Forwarded-User": ""},
			quorate: proxyFacts{"worker X-Forwarded-User": "alice"},
			stated:  "passes the user's name in `X-Forwarded-User`",
		},
	},
	"auth_request, auth_request_set": {
		{do: requesting("GET /"), both: proxyFacts{"status": "401"}},
		{do: requesting("GET http://other.example/", "X-User: root"), both: proxyFacts{"status": "401"}},
		{
			do:   requesting("GET /", "Cookie: login=alice", "X-User: root"),
			both: proxyFacts{"status": "200", "worker X-User": "alice", "service URL": "http://shop.example/"},
		},
		{
			do:      requesting("GET /", "Cookie: login=expired"),
			nginx:   proxyFacts{"status": "500"},
			quorate: proxyFacts{"status": "302"},
			stated:  "passes the redirect to the client",
		},
		{
			do:      requesting("GET /", "Cookie: login=crash"),
			nginx:   proxyFacts{"status": "500"},
			quorate: proxyFacts{"status": "503"},
			stated:  "the client gets 503. nginx responds to both with 500",
		},
	},
	"limit_req, limit_req_zone": {
		{do: repeating(5, "status", requesting("GET /login")), both: proxyFacts{"values": "200 200 200 200 200"}},
		{
			do:      requesting("GET /login"),
			nginx:   proxyFacts{"status": "503"},
			quorate: proxyFacts{"status": "429"},
			stated:  "429 instead of 503",
		},
		{do: requestingFrom("127.1.0.8", "GET /login"), both: proxyFacts{"status": "200"}},
		{do: requesting("GET /"), both: proxyFacts{"status": "200"}},
	},
	"set_real_ip_from, real_ip_header": {
		{
			do:   requestingFrom("127.1.0.8", "GET /", "X-Forwarded-For: 192.0.2.1, 192.0.2.2, 127.1.0.9"),
			both: proxyFacts{"worker X-Real-Ip": "192.0.2.2"},
		},
		{do: requesting("GET /", "X-Forwarded-For: 192.0.2.1"), both: proxyFacts{"worker X-Real-Ip": "127.0.0.1"}},
	},
	"underscores_in_headers": {
		{do: requesting("GET /", "Api_Key: 1"), both: proxyFacts{"worker Api_key": "1"}},
	},
	"access_log, log_format": {
		{do: requesting("GET /health"), both: proxyFacts{"status": "200"}},
		{
			do:   logging(requesting("GET /cart?a=1", "User-Agent: test")),
			both: proxyFacts{"log": `127.0.0.1 "GET /cart?a=1 HTTP/1.1" 200 7 "test"` + "\n"},
		},
	},
}
