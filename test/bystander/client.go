package bystander

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
)

const defaultPath = "/test.Shop/Order"

// A client has a session on one worker, and sends one request at a time. It manages its own
// connection, because http.Transport would hide failures by repeating requests.
type client struct {
	address  string
	protocol Protocol
	tag      string
	worker   string
	conn     *http.ClientConn
}

// A request is a GET, or a POST if it has a body or is a gRPC call.
type request struct {
	method string // overrides that choice
	target string // sent without escaping; the default is defaultPath
	host   string
	header http.Header
	script string

	body    string    // one message in a gRPC call
	rawBody io.Reader // replaces body, and is sent as it is
	trailer http.Header
}

// A response is all that a client has received.
type response struct {
	status          int
	header, trailer http.Header
	body            string
	err             error
}

func (c *client) disconnect() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// send sends q and waits for the response headers.
func (c *client) send(ctx context.Context, q request) (*http.Response, error) {
	if c.conn == nil {
		transport := &http.Transport{Protocols: new(http.Protocols), DisableCompression: true}
		transport.Protocols.SetHTTP1(c.protocol == HTTP1)
		transport.Protocols.SetUnencryptedHTTP2(c.protocol != HTTP1)
		conn, err := transport.NewClientConn(ctx, "http", c.address)
		if err != nil {
			return nil, err
		}
		c.conn = conn
	}
	method, body := "POST", q.rawBody
	switch {
	case body != nil:
	case c.protocol == GRPC:
		body = strings.NewReader(encodeMessage(q.body))
	case q.body != "":
		body = strings.NewReader(q.body)
	default:
		method = "GET"
	}
	req, err := http.NewRequestWithContext(ctx, cmp.Or(q.method, method), "", body)
	if err != nil {
		return nil, err
	}
	req.URL = &url.URL{Scheme: "http", Host: c.address, Opaque: cmp.Or(q.target, defaultPath)}
	req.Host, req.Trailer = cmp.Or(q.host, "localhost"), q.trailer
	if c.protocol == GRPC {
		req.Header.Set("Content-Type", "application/grpc")
		req.Header.Set("Te", "trailers")
	}
	if q.script != "" {
		req.Header.Set("X-Script", q.script)
	}
	maps.Copy(req.Header, q.header)
	cookies := []string{fmt.Sprintf("JSESSIONID=%s.%s", c.tag, c.worker), "user=" + c.tag}
	req.Header.Set("Cookie", strings.Join(append(cookies, q.header["Cookie"]...), "; "))
	return c.conn.RoundTrip(req)
}

// fetch sends q and reads the whole response.
func (c *client) fetch(ctx context.Context, q request) response {
	resp, err := c.send(ctx, q)
	if err != nil {
		c.disconnect()
		return response{err: err}
	}
	got := readResponse(resp)
	if got.err != nil || resp.Close {
		c.disconnect()
	}
	return got
}

func readResponse(resp *http.Response) response {
	defer resp.Body.Close()
	var body strings.Builder
	_, err := io.Copy(&body, resp.Body)
	return response{status: resp.StatusCode, header: resp.Header, trailer: resp.Trailer, body: body.String(), err: err}
}

// content returns what the application has written, or an error if the request has failed.
func (r response) content(protocol Protocol) (string, error) {
	switch {
	case r.err != nil:
		return "", r.err
	case r.status != http.StatusOK:
		return "", fmt.Errorf("status %d: %.100q", r.status, r.body)
	case protocol != GRPC:
		return r.body, nil
	case r.trailer.Get("Grpc-Status") != "0":
		field := func(name string) string { return cmp.Or(r.trailer.Get(name), r.header.Get(name)) }
		return "", fmt.Errorf("gRPC status %q: %.100s", field("Grpc-Status"), field("Grpc-Message"))
	}
	return decodeMessages(r.body)
}

// text returns the fields and the body, in which to search for tags.
func (r response) text() string { return fmt.Sprint(r.header, r.trailer) + r.body }

func encodeMessage(text string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(text)))) + text
}

// decodeMessages returns the concatenated messages of a gRPC body.
func decodeMessages(body string) (string, error) {
	const prefixBytes = 5
	var text strings.Builder
	for len(body) >= prefixBytes {
		end := prefixBytes + int64(binary.BigEndian.Uint32([]byte(body[1:prefixBytes])))
		if end > int64(len(body)) {
			break
		}
		text.WriteString(body[prefixBytes:end])
		body = body[end:]
	}
	if body != "" {
		return "", errors.New("truncated gRPC message")
	}
	return text.String(), nil
}
