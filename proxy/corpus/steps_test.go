package corpus

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// awaitRequest waits for this client's next request to reach a worker.
func (k *conversation) awaitRequest() (*workerConn, error) {
	if k.cur != nil {
		if !k.cur.done {
			return nil, errors.New("the request before was not read to its end")
		}
		k.cur.release(true)
		k.cur = nil
	}
	late := time.NewTimer(patience)
	defer late.Stop()
	for {
		var c *workerConn
		select {
		case c = <-k.arrivals:
		case err := <-k.readable():
			k.waiting = nil
			return nil, fmt.Errorf("no worker gets a request, but the client is told: %s", k.describeUnexpected(err))
		case <-late.C:
			return nil, errors.New("no worker gets a request")
		}
		if k.refused && !strings.HasPrefix(c.head, "GET /marker ") {
			body, broken := c.drainUnexpected()
			c.release(false)
			if broken {
				continue // allowed: the stream was refused partway, so the worker's request is incomplete
			}
			return nil, fmt.Errorf("a worker gets a request that was refused:\n%s", escape(c.head+body))
		}
		k.cur = c
		c.SetDeadline(time.Now().Add(patience))
		if k.kept != nil && c != k.kept {
			return nil, errors.New("the request came on another connection of the worker")
		}
		k.kept = nil
		if k.context != "" && c.w.name != k.context {
			return nil, fmt.Errorf("the worker of %s gets:\n%s", c.w.name, escape(c.head))
		}
		k.context = ""
		return c, nil
	}
}

// describeUnexpected describes unexpected input on the client connection.
func (k *conversation) describeUnexpected(err error) string {
	if err != nil {
		return err.Error()
	}
	a, err := readResponse(k.in, "GET")
	if a == nil {
		return err.Error()
	}
	return escape(a.head + a.body)
}

// expectAtWorker waits for a request, or its next part, and compares it with want.
func (k *conversation) expectAtWorker(want string) error {
	if k.tunnel {
		b := make([]byte, len(want))
		n, err := io.ReadFull(k.cur.r, b)
		return compare("the worker gets through the tunnel", string(b[:n]), want, err)
	}
	head, body, isHead := strings.Cut(want, "+\r\n\r\n")
	if !isHead {
		got, err := k.cur.readBody(k.expectedBodyBytes(want))
		return compare("the worker gets", got, want, err)
	}
	c, err := k.awaitRequest()
	if err != nil {
		return err
	}
	shown := showRequest(c.head, c.nth, k.addr, c.w.addr)
	head += "+\r\n\r\n"
	got := ""
	if k.cut && c.chunked && !strings.Contains(head, "Transfer-Encoding: ") {
		shown, got, err = k.readUnchunked(shown)
	} else {
		got, err = c.readBody(k.expectedBodyBytes(body))
	}
	if k.sorted {
		shown, head = sortFields(shown), sortFields(head)
	}
	return compare("the worker gets", shown+got, head+body, err)
}

// expectedBodyBytes returns how many bytes of the current body the step covers, or -1 for all.
func (k *conversation) expectedBodyBytes(body string) int {
	switch c := k.cur; {
	case !c.chunked && int64(len(body)) < c.left:
		return len(body)
	case !c.chunked || strings.HasSuffix(body, "\r\n\r\n"):
		return -1
	case body == "":
		return 0
	}
	size, _, _ := strings.Cut(body, "\r\n")
	n, _ := strconv.ParseInt(size, 16, 32)
	return int(n)
}

// readUnchunked reads a body that was chunked only because it arrived in two packets, and returns
// the request as it would look with a Content-Length. It rejects any trailer whose name does not
// start with X-Sum, the only prefix that the data files use for forwardable trailers.
func (k *conversation) readUnchunked(head string) (shown, data string, err error) {
	got, err := k.cur.readBody(-1)
	if err != nil {
		return head, got, err
	}
	end := got
	if !strings.HasPrefix(got, "0\r\n") {
		size, rest, _ := strings.Cut(got, "\r\n")
		n, _ := strconv.ParseInt(size, 16, 32)
		data, end = rest[:n], rest[n+2:]
	}
	for line := range strings.SplitSeq(strings.TrimPrefix(end, "0\r\n"), "\r\n") {
		if line != "" && !strings.HasPrefix(strings.ToLower(line), "x-sum") {
			err = fmt.Errorf("a trailer that must not pass: %s", escape(line))
		}
	}
	return strings.Replace(head, "Transfer-Encoding: chunked\r\n", fmt.Sprintf("Content-Length: %d\r\n", len(data)), 1), data, err
}

// expectWorkerClosed waits for quorate to close the worker connection. The rest of a body can
// arrive first, but nothing may follow a complete request.
func (k *conversation) expectWorkerClosed() error {
	c := k.cur
	k.cur = nil
	defer c.release(false)
	more := ""
	if c.done {
		b, err := io.ReadAll(io.LimitReader(c.r, 1024))
		if isTimeout(err) {
			return errors.New("the worker's connection is left open")
		}
		more = string(b)
	} else if _, err := io.Copy(io.Discard, c.r); isTimeout(err) {
		return errors.New("the worker's connection is left open")
	}
	if more != "" {
		return fmt.Errorf("the worker's connection should be closed, and brings:\n%s", escape(more))
	}
	return nil
}

// okResponse returns the worker's default response for this client.
func (k *conversation) okResponse() string {
	return fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(k.addr), k.addr)
}

func (k *conversation) sendFromWorker(text string) error {
	if text == "ok" {
		text = k.okResponse()
		if strings.HasPrefix(k.cur.head, "HEAD ") {
			text, _, _ = strings.Cut(text, k.addr)
		}
	}
	if _, err := io.WriteString(k.cur, text); err != nil {
		return fmt.Errorf("the worker says: %w", err)
	}
	return nil
}

// nextResponse reads the client's next response. If the refusal argument is true, no complete
// request may reach a worker meanwhile. A truncated request may, because a chunked body is
// forwarded as it arrives and can turn out to be invalid. If refusal is false, any request that
// arrives is the marker request, and is left for a later step.
func (k *conversation) nextResponse(refusal bool) (*response, error) {
	for {
		arrivals := k.arrivals
		if !refusal {
			arrivals = nil
		}
		select {
		case err := <-k.readable():
			k.waiting = nil
			if err != nil {
				return nil, err
			}
			method := ""
			if len(k.methods) > 0 {
				method = k.methods[0]
			}
			a, err := readResponse(k.in, method)
			if a != nil && a.status >= 200 && len(k.methods) > 0 {
				k.methods = k.methods[1:]
			}
			return a, err
		case c := <-arrivals:
			body, broken := c.drainUnexpected()
			c.release(false)
			if !broken {
				return nil, fmt.Errorf("a worker gets a request:\n%s", escape(showRequest(c.head, c.nth, k.addr, c.w.addr)+body))
			}
		}
	}
}

// expectKeyword checks what the client receives against a keyword of the data files.
func (k *conversation) expectKeyword(word string) error {
	switch word {
	case "ok", "ok closed":
		return k.expectOK(word == "ok closed")
	case "(closed)":
		return k.expectClosed()
	case "(broken off)":
		a, err := k.nextResponse(false)
		if a != nil && err == nil && a.status == 502 {
			return nil // the response was withdrawn before any of it was sent
		}
		if a != nil && !errors.Is(err, errTruncated) {
			return fmt.Errorf("the answer is whole: %s", escape(a.head+a.body))
		}
		k.ended = true
		return nil
	}
	status, then, _ := strings.Cut(word, " ")
	a, err := k.nextResponse(then == "closed")
	if err != nil {
		return fmt.Errorf("the client gets no answer: %w", err)
	}
	switch {
	case !slices.Contains(strings.Split(status, "|"), strconv.Itoa(a.status)):
		return fmt.Errorf("the client gets: %s", escape(a.head+a.body))
	case !a.dated || !strings.Contains(a.head, "\r\nContent-Length: "):
		return fmt.Errorf("an answer of quorate's own has Date and Content-Length: %s", escape(a.head+a.body))
	case a.close != (then == "closed"):
		return fmt.Errorf("Connection: close is %t: %s", a.close, escape(a.head+a.body))
	case strings.Contains(a.body, "marker"):
		return fmt.Errorf("the answer has something of a request: %s", escape(a.head+a.body))
	}
	if then == "closed" {
		return k.expectClosed()
	}
	return nil
}

// expectOK checks that the client receives the worker's default response.
func (k *conversation) expectOK(closed bool) error {
	head := len(k.methods) > 0 && k.methods[0] == "HEAD"
	a, err := k.nextResponse(false)
	if err != nil {
		return fmt.Errorf("the client gets no answer: %w", err)
	}
	want := fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n", len(k.addr))
	if closed && a.close {
		want += "Connection: close\r\n"
	}
	want += "\r\n"
	if !head {
		want += k.addr
	}
	if err := compare("the client gets", a.head+a.body, want, nil); err != nil || !closed {
		return err
	}
	return k.expectClosed()
}

// expectResponses compares the client's next responses with those in want.
func (k *conversation) expectResponses(want string) error {
	if k.tunnel {
		if k.waiting != nil {
			if err := k.awaitReadable(); err != nil {
				return err
			}
		}
		b := make([]byte, len(want))
		n, err := io.ReadFull(k.in, b)
		return compare("the client gets through the tunnel", string(b[:n]), want, err)
	}
	got := ""
	for range max(1, strings.Count(want, "HTTP/1.1 ")) {
		a, err := k.nextResponse(false)
		if a != nil {
			got += a.head + a.body
			k.tunnel = k.tunnel || a.status == 101
		}
		if errors.Is(err, errTruncated) {
			got += "(broken off)"
			k.ended = true
			break
		}
		if err != nil {
			return compare("the client gets", got, want, err)
		}
	}
	return compare("the client gets", got, want, nil)
}

// expectClosed waits for the client connection to close without a reset.
func (k *conversation) expectClosed() error {
	err := k.awaitReadable()
	k.ended = true
	if err == io.EOF {
		return nil
	}
	if err != nil {
		return fmt.Errorf("the client's connection ends with %w", err)
	}
	return fmt.Errorf("the client's connection does not end, but brings %s", k.describeUnexpected(nil))
}

// compare returns an error that describes how got differs from want, or nil.
func compare(what, got, want string, err error) error {
	if err != nil {
		return fmt.Errorf("%s:\n%s\n(%w)", what, escape(got), err)
	}
	if got != want {
		return fmt.Errorf("%s:\n%s\nand not:\n%s", what, escape(got), escape(want))
	}
	return nil
}

func isTimeout(err error) bool {
	var t interface{ Timeout() bool }
	return errors.As(err, &t) && t.Timeout()
}
