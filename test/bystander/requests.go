package bystander

import (
	"fmt"
	"io"
	"net/http"
	"strings"
)

// unusualRequests returns requests that quorate may accept although a worker does not.
func unusualRequests(protocol Protocol) (list []disturbance) {
	add := func(name string, q request) {
		list = append(list, onEachWorker(name, 1, func(d *disturber, worker string) { d.start(worker, q).settle() }))
	}
	addHeader := func(name, field string, values ...string) {
		add(name, request{header: http.Header{field: values}})
	}
	// A server's reaction to a body can depend on when its frames arrive, so it is sent several times.
	addBody := func(name, body string, trailer http.Header) {
		list = append(list, onEachWorker(name, 8, func(d *disturber, worker string) {
			withoutLength := io.MultiReader(strings.NewReader(body))
			d.start(worker, request{rawBody: withoutLength, trailer: trailer}).settle()
		}))
	}

	// The sizes lie around the limits of AJP, grpc-java, Tomcat, Undertow and quorate.
	for _, size := range []int{7000, 7600, 8200, 12_000, 17_000, 22_000, 31_000, 40_000} {
		value := strings.Repeat("X", size)
		addHeader(fmt.Sprint("cookie-of-", size), "Cookie", "large="+value)
		addHeader(fmt.Sprint("token-of-", size), "Authorization", "Bearer "+value)
	}
	addHeader("many-cookies", "Cookie", strings.Repeat("a=b; ", 250)+"c=d")
	addHeader("malformed-cookie", "Cookie", `$Version=x; =; "a; b="c`)
	addHeader("non-ascii-header", "X-Name", "报告\xff")
	addHeader("empty-header", "X-Name", "")
	addHeader("long-header-name", strings.Repeat("X", 3000), "a")
	addHeader("punctuation-in-header-name", "X!#$%&'*+.^`|~", "a")
	addHeader("underscore-in-header-name", "Tenant_id", "a")
	addHeader("negotiate", "Authorization", "Negotiate YWJj")
	addHeader("invalid-priority", "Priority", "u=99, ;")
	for _, count := range []int{90, 120, 250} {
		add(fmt.Sprint(count, "-headers"), request{header: numberedFields(count)})
	}
	add("invalid-percent-encoding", request{target: defaultPath + "?q=100%"})
	add("invalid-percent-digits", request{target: defaultPath + "?q=%zz", body: "a"})
	add("invalid-utf-8-in-path", request{target: "/%ff%c0"})
	add("punctuation-in-query", request{target: defaultPath + `?q={"a"|[^]}\`})
	add("many-query-parameters", request{target: defaultPath + "?" + strings.Repeat("a=&", 1100)})
	add("many-path-parameters", request{target: defaultPath + strings.Repeat(";a=b", 1100)})
	add("long-path", request{target: "/" + strings.Repeat("X", 8000)})
	add("underscore-in-host", request{host: "a_b.-"})
	add("unknown-method", request{method: "BREW"})
	add("get-with-body", request{method: "GET", body: disturberTag})
	add("expect-continue", request{header: http.Header{"Expect": {"100-continue"}}, body: disturberTag})

	message := encodeMessage(strings.Repeat("x", 20_000)) // more than quorate buffers
	addBody("trailer", message, numberedFields(1))
	addBody("many-trailers", message, numberedFields(120))
	for _, size := range []int{7000, 12_000, 25_000} {
		addBody(fmt.Sprint("trailer-of-", size), message, http.Header{"X-Sum": {strings.Repeat("X", size)}})
	}
	if protocol != GRPC {
		return list
	}

	addHeader("invalid-binary-metadata", "X-Data-Bin", "!not base64!")
	addHeader("truncated-binary-metadata", "X-Data-Bin", "A")
	addHeader("padding-inside-binary-metadata", "X-Data-Bin", "YQ=a")
	addHeader("list-of-binary-metadata", "X-Data-Bin", "YQ==, Yg,,")
	addHeader("invalid-trace-context", "Grpc-Trace-Bin", "AAAA")
	addHeader("invalid-timeout", "Grpc-Timeout", "soon")
	addHeader("expired-timeout", "Grpc-Timeout", "1n")
	addHeader("longest-timeout", "Grpc-Timeout", "99999999H")
	addHeader("repeated-timeout", "Grpc-Timeout", "10S", "x")
	addHeader("unknown-encoding", "Grpc-Encoding", "unknown")
	addHeader("unknown-subtype", "Content-Type", "application/grpc+unknown")
	addHeader("status-in-request", "Grpc-Status", "13")
	addHeader("no-te", "Te")
	addBody("no-message", "", nil)
	addBody("truncated-message", message[:100], nil)
	addBody("oversized-message", "\x00\x7f\xff\xff\xffa", nil)
	add("message-over-the-limit", request{body: strings.Repeat("x", 5<<20)})
	addBody("compressed-without-encoding", "\x01\x00\x00\x00\x01a", nil)
	addBody("invalid-message-flags", "\xff\x00\x00\x00\x01a", nil)
	return list
}

func numberedFields(count int) http.Header {
	fields := http.Header{}
	for i := range count {
		fields.Set(fmt.Sprint("X-", i), "a")
	}
	return fields
}
