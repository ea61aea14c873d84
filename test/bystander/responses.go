package bystander

import (
	"fmt"
	"net/url"
	"strings"
)

// unusualResponses returns ordinary requests to which the application responds in an unusual way.
func unusualResponses() (list []disturbance) {
	addRequest := func(name string, q request) {
		list = append(list, onEachWorker(name, 1, func(d *disturber, worker string) {
			x, g := d.startHeld(worker, q)
			g.open()
			x.settle()
		}))
	}
	add := func(name, script string) { addRequest(name, request{script: "read;" + script}) }

	for _, section := range []string{"header", "trailer"} {
		addField := func(name, field, text string, count int) {
			// A new cookie changes the connection's compression state before the unusual field.
			cookie := fmt.Sprintf("header set-cookie %s-%s=%s 1", name, section, disturberTag)
			add(name+"-"+section, fmt.Sprintf("%s;%s %s %s %d;echo;flush", cookie, section, url.QueryEscape(field), url.QueryEscape(text), count))
		}
		for _, size := range []int{7000, 20_000, 70_000, 1_200_000} {
			addField(fmt.Sprint(size, "-byte"), "x-large", "X", size)
		}
		addField("latin-1", "x-name", "café", 1)
		addField("non-ascii", "x-name", "报告", 1)
		addField("long-non-ascii", "x-name", "报告", 10) // servers compress only longer values
		addField("non-ascii-name-of", "x-报告", "a", 1)
		addField("long-non-ascii-name-of", "x-name-报告", "a", 1)
		addField("space-in-name-of", "x name", "a", 1)
		addField("pseudo", ":status", "500", 1)
		addField("control-characters-in", "x-name", "a\x00\x01\x7fb", 1)
		addField("line-break-in", "x-name", "a\r\nset-cookie: user="+disturberTag, 1)
		addField("spaces-around", "x-name", " a ", 1)
		addField("connection", "connection", "close", 1)
		add("many-"+section+"s", strings.Repeat(section+" a b 1;", 250)+"echo")
	}

	add("body-longer-than-length", "header content-length 2 1;echo")
	add("body-shorter-than-length", "header content-length 1000 1;echo")
	add("repeated-length", "header content-length 5 1;header content-length 6 1;write 5")
	add("invalid-length", "header content-length x 1;echo")
	add("unknown-transfer-coding", "header transfer-encoding unknown 1;echo")
	for _, status := range []int{101, 204, 205, 304, 421, 503, 999} {
		add(fmt.Sprintf("status-%d-with-body", status), fmt.Sprintf("status %d;echo", status))
	}
	add("abort-before-headers", "abort")
	add("abort-after-headers", "flush;abort")
	add("abort-inside-body", "echo;write 100000;flush;abort")
	for _, size := range []int{100, 12_000, 2_000_000} {
		body := strings.Repeat(disturberTag, size/len(disturberTag))
		addRequest(fmt.Sprint("early-response-to-", size), request{body: body, script: "status 413;echo"})
		addRequest(fmt.Sprint("early-abort-of-", size), request{body: body, script: "flush;abort"})
	}
	return list
}
