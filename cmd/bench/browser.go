//go:build linux

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http2/hpack"
)

// pathBrowser is the Path of a job that requests browserResources. The rules rewrite it to contextReal.
const pathBrowser = "/shop"

// A resource is one kind of request in the browser scenario.
type resource struct {
	path      string
	count     int    // requests in each cycle
	dest      string // Sec-Fetch-Dest
	mediaType string // "" for a 304 response
	content   []byte
}

// browserResources make a cycle of 20 requests, with 18 KB per response on average.
var browserResources = []resource{
	{"/orders/list?page=2&sort=date", 2, "document", "text/html;charset=UTF-8", sharedPattern(30 << 10)},
	{"/api/cart/items", 5, "empty", "application/json", sharedPattern(2 << 10)},
	{"/api/notifications?since=1767225600000", 3, "empty", "application/json", sharedPattern(300)},
	{"/assets/css/site-5f3a9c1e.css", 6, "style", "", sharedPattern(0)},
	{"/assets/images/products/48213-medium.webp", 3, "image", "image/webp", sharedPattern(30 << 10)},
	{"/assets/js/vendor-8d41b7e2.js", 1, "script", "text/javascript", sharedPattern(200 << 10)},
}

const (
	resourceTag  = `W/"48213-1767225600000"`
	resourceDate = "Thu, 01 Jan 2026 00:00:00 GMT"
)

// browserRequests returns the cycle of requests of stream slot i. Each slot starts at another position.
func browserRequests(j *Job, i int) (cycle []h2Request) {
	for turn := range 6 {
		for _, r := range browserResources {
			if turn < r.count {
				cycle = append(cycle, r.request(j, i, pathBrowser))
			}
		}
	}
	return slices.Concat(cycle[i%len(cycle):], cycle[:i%len(cycle)])
}

// request returns the request that Chrome sends for r below a prefix, with 1 KB of cookies. Like Chrome, it sends each cookie
// as a field, and keeps the path out of the dynamic table.
func (r resource) request(j *Job, client int, prefix string) h2Request {
	host, session := j.hostFor(client), j.cookieFor(client)
	q := h2Request{status: "200", want: r.content, fields: []hpack.HeaderField{{Name: ":method", Value: "GET"},
		{Name: ":authority", Value: host}, {Name: ":scheme", Value: "https"}, {Name: ":path", Value: prefix + r.path, Sensitive: true}}}
	add := func(name, value string) { q.fields = append(q.fields, hpack.HeaderField{Name: name, Value: value}) }
	accept, mode := "*/*", "no-cors"
	switch r.dest {
	case "document":
		accept, mode = "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,image/apng,*/*;q=0.8", "navigate"
	case "image":
		accept = "image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8"
	}
	add("sec-ch-ua-platform", `"Windows"`)
	add("user-agent", "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36")
	add("sec-ch-ua", `"Google Chrome";v="143", "Chromium";v="143", "Not A(Brand";v="24"`)
	add("sec-ch-ua-mobile", "?0")
	add("accept", accept)
	add("sec-fetch-site", "same-origin")
	add("sec-fetch-mode", mode)
	add("sec-fetch-dest", r.dest)
	add("referer", "https://"+host+"/shop/orders/list?page=1")
	add("accept-encoding", cmp.Or(j.Codings, "gzip, deflate, br, zstd"))
	add("accept-language", "en-US,en;q=0.9,de;q=0.8")
	for n, size := range []int{26, 60, 36, 420, 36, 150, 180} {
		add("cookie", fmt.Sprintf("cookie%d=%s", n, sharedPattern(size)))
	}
	if session != "" {
		add("cookie", session)
	}
	if r.mediaType == "" {
		q.status = "304"
		add("if-none-match", resourceTag)
		add("if-modified-since", resourceDate)
	}
	add("priority", "u=1, i")
	return q
}

// response returns what Tomcat and Spring Security send for r. Only a static file has a known length.
func (r resource) response(worker string) []byte {
	status, lines := "200", []string{"X-Worker: " + worker, "Vary: Origin", "Vary: Access-Control-Request-Method",
		"Vary: Access-Control-Request-Headers", "X-Content-Type-Options: nosniff", "X-XSS-Protection: 0"}
	body := r.content
	if strings.HasPrefix(r.path, "/assets/") {
		lines = append(lines, "Cache-Control: max-age=600", "ETag: "+resourceTag, "Last-Modified: "+resourceDate)
		if r.mediaType == "" {
			status = "304"
		} else {
			lines = append(lines, "Accept-Ranges: bytes", "Content-Type: "+r.mediaType, "Content-Length: "+strconv.Itoa(len(r.content)))
		}
	} else {
		lines = append(lines, "Cache-Control: no-cache, no-store, max-age=0, must-revalidate", "Pragma: no-cache", "Expires: 0",
			"Content-Type: "+r.mediaType, "Transfer-Encoding: chunked")
		var chunks []byte
		for chunk := range slices.Chunk(body, 8<<10) {
			chunks = fmt.Appendf(chunks, "%x\r\n%s\r\n", len(chunk), chunk)
		}
		body = append(chunks, "0\r\n\r\n"...)
	}
	return fmt.Appendf(nil, "HTTP/1.1 %s \r\n%s\r\nDate: %s\r\n\r\n%s", status, strings.Join(lines, "\r\n"), resourceDate, body)
}
