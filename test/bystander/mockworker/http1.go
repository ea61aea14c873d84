package mockworker

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"slices"
)

// serveHTTP1 sends whatever a script asks for, and keeps the connection open after an overlong body.
func (w *worker) serveHTTP1(conn *bufio.ReadWriter) {
	for {
		req, err := http.ReadRequest(conn.Reader)
		if err != nil {
			return
		}
		x := &http1Exchange{conn: conn, req: req}
		if !w.runScript(x, req.Header) || x.missingBytes > 0 {
			return
		}
		if _, err := io.Copy(io.Discard, req.Body); err != nil {
			return
		}
	}
}

type http1Exchange struct {
	conn         *bufio.ReadWriter
	req          *http.Request
	chunked      bool
	missingBytes int // of the announced length
}

func (x *http1Exchange) readBody() string {
	if x.req.Header.Get("Expect") != "" {
		x.conn.WriteString("HTTP/1.1 100 Continue\r\n\r\n")
		x.flush()
	}
	body, _ := io.ReadAll(x.req.Body)
	return string(body)
}

func (x *http1Exchange) writeHeaders(status int, fields []field) {
	fmt.Fprintf(x.conn, "HTTP/1.1 %d \r\n", status)
	if i := slices.IndexFunc(fields, func(f field) bool { return f.name == "content-length" }); i >= 0 {
		fmt.Sscan(fields[i].value, &x.missingBytes)
	} else {
		x.chunked = true
		fields = append(fields, field{"transfer-encoding", "chunked"})
	}
	x.writeFields(fields)
}

func (x *http1Exchange) writeFields(fields []field) {
	for _, f := range fields {
		fmt.Fprintf(x.conn, "%s: %s\r\n", f.name, f.value)
	}
	x.conn.WriteString("\r\n")
}

func (x *http1Exchange) writeBody(data string) {
	if x.chunked {
		fmt.Fprintf(x.conn, "%x\r\n%s\r\n", len(data), data)
		return
	}
	x.missingBytes -= len(data)
	x.conn.WriteString(data)
}

func (x *http1Exchange) flush() { x.conn.Flush() }

func (x *http1Exchange) finish(trailers []field) {
	if x.chunked {
		x.conn.WriteString("0\r\n")
		x.writeFields(trailers)
	}
	x.flush()
}
