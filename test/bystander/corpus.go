package bystander

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/corpusfile"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/h2test"
)

// corpusDisturbances returns the client's side of the cases in proxy/corpus. For gRPC workers, it
// also converts them to calls, because no other request shares a connection with a call.
func corpusDisturbances(t testing.TB, cfg Config) (list []disturbance) {
	files := []string{"framing", "connections", "heads", "paths", "h2"}
	switch {
	case !cfg.Short:
	case cfg.Protocol == HTTP1 || cfg.Protocol == AJP: // a body can desynchronize the connection
		files = []string{"framing"}
	default: // headers can end the connection
		files = []string{"heads", "h2"}
	}
	for _, file := range files {
		for _, c := range corpusfile.Read(t, filepath.Join(e2ekit.Root, "proxy/corpus/testdata", file)) {
			isForwarded := slices.ContainsFunc(c.Steps, func(s corpusfile.Step) bool { return s.Side == corpusfile.WorkerGets })
			if cfg.Short && !isForwarded {
				continue
			}
			steps := slices.DeleteFunc(c.Steps, func(s corpusfile.Step) bool { return s.Side != corpusfile.ClientSends })
			if file == "paths" {
				steps[0].Text = "GET " + steps[0].Text + " HTTP/1.1\r\nHost: localhost\r\n\r\n"
			}
			original := func(d *disturber) { d.sendBytes(steps) }
			asCall := func(d *disturber) { d.sendFrames(headAsCall(steps[0].Text)) }
			if file == "h2" && !c.Has("raw") {
				original = func(d *disturber) { d.sendFrames(steps) }
				asCall = func(d *disturber) { d.sendFrames(framesAsCalls(steps)) }
			}
			name := "corpus/" + file + "/" + c.Name
			if cfg.Protocol == GRPC {
				list = append(list, disturbance{name: "grpc/" + name, begin: asCall})
			}
			if cfg.Protocol != GRPC || !cfg.Short {
				list = append(list, disturbance{name: name, begin: original})
			}
		}
	}
	return list
}

// dial returns a connection that closes when the disturbance ends.
func (d *disturber) dial() net.Conn {
	conn, err := net.Dial("tcp", d.address)
	if err != nil {
		d.t.Fatalf("%s: %v", d.name, err)
	}
	conn.SetWriteDeadline(time.Now().Add(d.stallTimeout))
	context.AfterFunc(d.ctx, func() { conn.Close() })
	return conn
}

// stepTimeout limits the wait for a reaction between the steps of a case. The application does not
// follow the case, so there may be none.
const stepTimeout = 10 * time.Millisecond

// sendBytes sends the steps of an HTTP/1 case, and waits for the start of a response.
func (d *disturber) sendBytes(steps []corpusfile.Step) {
	conn := d.dial()
	responded := make(chan struct{})
	d.running.Go(func() {
		var received strings.Builder
		io.CopyN(&received, conn, 1)
		close(responded)
		io.Copy(&received, conn)
		d.checkReceived(received.String())
	})
	for _, s := range steps {
		switch s.Text {
		case "(close)":
			conn.(*net.TCPConn).CloseWrite()
		case "(gone)":
			conn.Close()
		default:
			io.WriteString(conn, s.Text) // fails if quorate has refused the request
		}
		await(responded, stepTimeout)
	}
	await(responded, settleTimeout)
}

// sendFrames sends the steps of an HTTP/2 case, and waits for a response, a reset or GOAWAY.
func (d *disturber) sendFrames(steps []corpusfile.Step) {
	conn, err := h2test.Handshake(d.dial())
	if err != nil {
		d.t.Fatalf("%s: %v", d.name, err)
	}
	c := h2test.NewClient(d.t, conn)
	c.Stalled = true // only the case grants flow-control windows
	waiting, responded := context.WithCancel(d.ctx)
	streams := map[uint32]*h2test.Response{}
	c.OnFrame = func(id uint32) {
		s := c.Stream(id)
		streams[id] = s
		if s.Status != 0 || s.WasReset || c.GoAway != nil {
			responded()
		}
	}
	d.running.Go(func() {
		c.ReadLoop()
		responded()
		for _, s := range streams {
			d.checkReceived(s.FieldLines + s.Body + s.Trailers)
		}
	})
	for _, s := range steps {
		err := corpusfile.SendFrames(c, s.Raw)
		if _, isRefused := errors.AsType[*net.OpError](err); err != nil && !isRefused {
			d.t.Fatalf("%s: %v", d.name, err)
		}
		await(waiting.Done(), stepTimeout)
	}
	await(waiting.Done(), settleTimeout)
}

const callContentType = "  content-type: application/grpc"

// framesAsCalls turns the requests of an HTTP/2 case into gRPC calls.
func framesAsCalls(steps []corpusfile.Step) (calls []corpusfile.Step) {
	isPseudoHeader := func(line string) bool { return strings.HasPrefix(line, "  :") }
	for _, s := range steps {
		var lines []string
		for i, line := range s.Raw {
			lines = append(lines, strings.Replace(line, ":method: GET", ":method: POST", 1))
			if isPseudoHeader(line) && (i+1 == len(s.Raw) || !isPseudoHeader(s.Raw[i+1])) {
				lines = append(lines, callContentType)
			}
		}
		calls = append(calls, corpusfile.Step{Raw: lines})
	}
	return calls
}

// headAsCall returns a gRPC call with the target and the headers of an HTTP/1 request.
func headAsCall(text string) []corpusfile.Step {
	head, _, _ := strings.Cut(strings.ReplaceAll(text, `\`, `\\`), "\r\n\r\n")
	lines := strings.Split(head, "\r\n")
	_, target, _ := strings.Cut(lines[0], " ")
	target, _, _ = strings.Cut(target, " HTTP/")
	authority, metadata := " localhost", []string{callContentType}
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ":")
		switch {
		case strings.EqualFold(name, "Host"):
			authority = value
		case name != "":
			metadata = append(metadata, fmt.Sprintf("  %s:%s", strings.ToLower(name), value))
		}
	}
	start := []string{"HEADERS 1", "  :method: POST", "  :scheme: http", "  :authority:" + authority, "  :path: " + target}
	emptyMessage := []string{`DATA 1 END_STREAM \0\0\0\0\0`}
	return []corpusfile.Step{{Raw: slices.Concat(start, metadata, emptyMessage)}}
}
