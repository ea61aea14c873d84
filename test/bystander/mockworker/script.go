package mockworker

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

type field struct{ name, value string }

// An exchange is one request in some protocol. Its methods do nothing once the proxy has left.
type exchange interface {
	readBody() string
	writeHeaders(status int, fields []field)
	writeBody(data string)
	flush()
	finish(trailers []field)
}

// A response holds back its headers until the body starts.
type response struct {
	exchange          exchange
	status            int
	headers, trailers []field
	isCall, committed bool
}

func (r *response) commit() {
	if !r.committed {
		r.committed = true
		r.exchange.writeHeaders(r.status, r.headers)
	}
}

func (r *response) write(data string) {
	r.commit()
	if r.isCall {
		data = string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data)))) + data
	}
	r.exchange.writeBody(data)
}

const messagePrefixBytes = 5

var userCookie = regexp.MustCompile(`user=([\w-]+)`)

// runScript serves a request. It returns false if the script aborts.
func (w *worker) runScript(x exchange, header http.Header) bool {
	var user, body string
	if match := userCookie.FindStringSubmatch(strings.Join(header["Cookie"], "; ")); match != nil {
		user = match[1]
	}
	r := &response{exchange: x, status: http.StatusOK, headers: []field{{"set-cookie", "user=" + user}}}
	if header.Get("Content-Type") == "application/grpc" {
		r.isCall = true
		r.headers = append(r.headers, field{"content-type", "application/grpc"})
		r.trailers = []field{{"grpc-status", "0"}}
	}
	for step := range strings.SplitSeq(cmp.Or(header.Get("X-Script"), "read;echo"), ";") {
		words := strings.Split(step, " ")
		switch words[0] {
		case "wait":
			w.awaitGate(words[1], words[2])
		case "read":
			body = x.readBody()
			if r.isCall {
				body = body[min(messagePrefixBytes, len(body)):]
			}
		case "status":
			r.status = must(strconv.Atoi(words[1]))
		case "header":
			r.headers = append(r.headers, parseField(words[1:]))
		case "trailer":
			r.trailers = append(r.trailers, parseField(words[1:]))
		case "echo":
			r.write(w.name + " " + user + " " + body)
		case "write":
			r.write(strings.Repeat(".", must(strconv.Atoi(words[1]))))
		case "flush":
			r.commit()
			x.flush()
		case "abort":
			return false
		default:
			panic("unknown script step: " + step)
		}
	}
	r.commit()
	x.finish(r.trailers)
	return true
}

func parseField(args []string) field {
	name, text := must(url.QueryUnescape(args[0])), must(url.QueryUnescape(args[1]))
	return field{name, strings.Repeat(text, must(strconv.Atoi(args[2])))}
}

// must panics on a mistake in a script.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (w *worker) awaitGate(port, name string) {
	var conn net.Conn
	select {
	case conn = <-w.idleGates:
	default:
		var err error
		conn, err = net.Dial("tcp", "127.0.0.1:"+port)
		if err != nil {
			return // the test has ended
		}
		context.AfterFunc(w.ctx, func() { conn.Close() })
	}
	fmt.Fprintln(conn, name)
	conn.Read(make([]byte, 1))
	select {
	case w.idleGates <- conn:
	default:
		conn.Close()
	}
}
