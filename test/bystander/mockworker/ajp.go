package mockworker

import (
	"bufio"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

const (
	maxPacketBytes = 8192
	maxChunkBytes  = maxPacketBytes - 8
)

func (w *worker) serveAJP(conn *bufio.ReadWriter) {
	for {
		req, err := ajptest.ReadRequest(conn.Reader)
		if errors.Is(err, ajptest.ErrPing) {
			conn.WriteString(ajptest.Pong)
			conn.Flush()
			continue
		}
		if err != nil {
			return
		}
		header := http.Header{}
		for _, line := range req.Headers {
			header.Add(line.Name, line.Value)
		}
		x := &ajpExchange{conn: conn, chunked: header.Get("Transfer-Encoding") != ""}
		x.length, _ = strconv.Atoi(header.Get("Content-Length"))
		if x.length > 0 {
			x.readChunk() // the proxy sends the first one without being asked
		}
		if !w.runScript(x, header) {
			return
		}
	}
}

type ajpExchange struct {
	conn    *bufio.ReadWriter
	chunked bool
	length  int
	body    []byte
}

// readChunk returns false at the end of the body or the connection.
func (x *ajpExchange) readChunk() bool {
	chunk, _ := ajptest.ReadBody(x.conn.Reader)
	x.body = append(x.body, chunk...)
	return len(chunk) > 0
}

func (x *ajpExchange) readBody() string {
	for x.chunked || len(x.body) < x.length {
		x.conn.WriteString(ajptest.Ask(maxChunkBytes))
		x.conn.Flush()
		if !x.readChunk() {
			break
		}
	}
	return string(x.body)
}

func (x *ajpExchange) writeHeaders(status int, fields []field) {
	var lines []string
	for _, f := range fields {
		lines = append(lines, f.name, f.value)
	}
	packet := ajptest.Head(status, lines...)
	if len(packet) > maxPacketBytes {
		packet = ajptest.Head(http.StatusInternalServerError)
	}
	x.conn.WriteString(packet)
}

func (x *ajpExchange) writeBody(data string) {
	for chunk := range slices.Chunk([]byte(data), maxChunkBytes) {
		x.conn.WriteString(ajptest.Body(string(chunk)))
	}
}

func (x *ajpExchange) flush() {
	x.conn.WriteString(ajptest.Body(""))
	x.conn.Flush()
}

func (x *ajpExchange) finish([]field) {
	x.conn.WriteString(ajptest.End)
	x.conn.Flush()
}
