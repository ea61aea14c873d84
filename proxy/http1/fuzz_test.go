package http1

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/textproto"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// addCorpusSeeds seeds a fuzz target with the corpus messages for a command.
func addCorpusSeeds(f *testing.F, command string) {
	block := regexp.MustCompile(`(?m)^` + command + `.*\n(.*)\n----`)
	files, err := filepath.Glob("testdata/corpus/*")
	if len(files) == 0 {
		f.Fatal("found no corpus files:", err)
	}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		for _, m := range block.FindAllSubmatch(text, -1) {
			if b := unescapeMessage(string(m[1])); len(b) < 2000 {
				f.Add(b, uint16(len(b)/2))
			}
		}
	}
}

// FuzzRequest checks three properties: the result does not depend on how the input is split, the
// serialized request parses to the same result, and net/http agrees with it.
func FuzzRequest(f *testing.F) {
	addCorpusSeeds(f, "request")
	f.Add([]byte(browserHead), uint16(100))
	f.Fuzz(func(t *testing.T, b []byte, at uint16) {
		l := Limits{Line: 200, Header: 1000}
		r, whole := new(Request), bytes.Clone(b)
		n, err := r.Parse(whole, l)
		c, parts := new(Request), bytes.Clone(b)
		m, cerr := c.Parse(parts[:min(int(at), len(b))], l)
		if m == 0 && cerr == nil {
			m, cerr = c.Parse(parts, l)
		}
		if n != m || err != cerr {
			t.Fatalf("whole: %d, %v; cut at %d: %d, %v", n, err, at, m, cerr)
		}
		if err != nil || n == 0 {
			return
		}
		if a, b := describeMessage(r, whole), describeMessage(c, parts); a != b {
			t.Fatalf("whole: %s, cut at %d: %s", a, at, b)
		}
		again, out := new(Request), writeRequest(nil, r, whole)
		if k, err := again.Parse(out, Limits{}); err != nil || k != len(out) {
			t.Fatalf("written as %q: %d, %v", out, k, err)
		}
		if a, b := describeMessage(r, whole), describeMessage(again, out); a != b {
			t.Fatalf("read %s, written and read again %s", a, b)
		}
		sameRequest(t, r, whole, b)
	})
}

// sameRequest checks that net/http parses the same request as r. The buffer named whole is the one
// from which r was parsed; b holds the original bytes, before Parse converted the target to
// origin-form.
func sameRequest(t *testing.T, r *Request, whole, b []byte) {
	t.Helper()
	in := bufio.NewReader(bytes.NewReader(bytes.TrimPrefix(b, []byte("\r\n"))))
	q, err := http.ReadRequest(in)
	if err != nil {
		var escape url.EscapeError
		trailer := slices.ContainsFunc(r.Fields, func(f Field) bool { return f.ID == Trailer })
		target := string(r.Target.Of(whole))
		if _, uerr := url.ParseRequestURI(target); errors.As(uerr, &escape) || trailer || uerr != nil {
			// These differences are expected: net/http validates the target's escapes and the
			// Trailer header, whereas the proxy checks escapes later and does not forward Trailer
			// as received.
			return
		}
		t.Fatalf("read here, but not by net/http: %v\n%s", err, describeMessage(r, whole))
	}
	target := string(r.Target.Of(whole))
	if got := q.RequestURI; got != target && !strings.HasSuffix(got, strings.TrimPrefix(target, "/")) && target != "*" {
		t.Fatalf("target %q, net/http %q", target, got)
	}
	if got := string(r.Method.Of(whole)); got != q.Method {
		t.Fatalf("method %q, net/http %q", got, q.Method)
	}
	if got := string(r.Host.Of(whole)); !strings.EqualFold(got, q.Host) {
		t.Fatalf("host %q, net/http %q", got, q.Host)
	}
	if q.ProtoMajor != 1 || q.ProtoMinor != int(r.Minor) {
		t.Fatalf("1.%d, net/http %s", r.Minor, q.Proto)
	}
	if q.ContentLength != r.Length {
		t.Fatalf("length %d, net/http %d", r.Length, q.ContentLength)
	}
	if chunked := len(q.TransferEncoding) > 0; chunked != (r.Length == -1) {
		t.Fatalf("length %d, net/http %v", r.Length, q.TransferEncoding)
	}
	sameFields(t, r.Fields, whole, q.Header)
}

func sameFields(t *testing.T, fields []Field, b []byte, h http.Header) {
	t.Helper()
	got := http.Header{}
	for _, f := range fields {
		switch k := textproto.CanonicalMIMEHeaderKey(string(f.Name.Of(b))); k {
		case "Host", "Transfer-Encoding", "Trailer", "Content-Length", "Connection": // net/http removes some of these from its Header map
			h.Del(k)
		case "Pragma", "Cache-Control": // net/http derives Cache-Control from Pragma
			h.Del("Pragma")
			h.Del("Cache-Control")
		default:
			got.Add(k, collapseSpaces(string(f.Value.Of(b))))
		}
	}
	for _, values := range h {
		for i, v := range values {
			values[i] = collapseSpaces(v)
		}
	}
	if !reflect.DeepEqual(got, h) {
		t.Fatalf("fields %q, net/http %q", got, h)
	}
}

// collapseSpaces replaces each run of whitespace with one space, as net/http does when it unfolds a
// value.
func collapseSpaces(s string) string { return strings.Trim(blanks.ReplaceAllString(s, " "), " ") }

var blanks = regexp.MustCompile(`[ \t]+`)

// FuzzResponse checks the same three properties as FuzzRequest, but for responses.
func FuzzResponse(f *testing.F) {
	addCorpusSeeds(f, "response")
	f.Add([]byte(workerHead), uint16(100))
	f.Fuzz(func(t *testing.T, b []byte, at uint16) {
		for _, head := range []bool{false, true} {
			checkResponseProperties(t, b, int(at), head)
		}
	})
}

func checkResponseProperties(t *testing.T, b []byte, at int, head bool) {
	l := Limits{Line: 200, Header: 1000}
	var r, c Response
	r.Reset()
	c.Reset()
	r.Head, c.Head = head, head
	whole, parts := bytes.Clone(b), bytes.Clone(b)
	n, err := r.Parse(whole, l)
	m, cerr := c.Parse(parts[:min(at, len(b))], l)
	if m == 0 && cerr == nil {
		m, cerr = c.Parse(parts, l)
	}
	if n != m || !reflect.DeepEqual(err, cerr) {
		t.Fatalf("whole: %d, %v; cut at %d: %d, %v", n, err, at, m, cerr)
	}
	if err != nil || n == 0 {
		return
	}
	if a, b := describeMessage(&r, whole), describeMessage(&c, parts); a != b {
		t.Fatalf("whole: %s, cut at %d: %s", a, at, b)
	}
	method := "GET"
	if head {
		method = "HEAD"
	}
	// net/http does not accept an empty line before the status line.
	in := bufio.NewReader(bytes.NewReader(bytes.TrimLeft(b, "\r\n")))
	q, rerr := http.ReadResponse(in, &http.Request{Method: method})
	kind, length := r.Body()
	if rerr != nil {
		// net/http is stricter in three ways: it validates the framing of bodyless responses, it
		// validates Trailer, and the only repeated framing that it accepts is a second
		// Content-Length line.
		if kind == NoBody || slices.ContainsFunc(r.Fields, func(f Field) bool { return f.ID == Trailer }) || hasRepeatedFraming(&r, whole) {
			return
		}
		t.Fatalf("read here, but not by net/http: %v\n%s", rerr, describeMessage(&r, whole))
	}
	defer q.Body.Close()
	if q.StatusCode != r.Status || q.ProtoMajor != 1 || q.ProtoMinor != int(r.Minor) {
		t.Fatalf("%d 1.%d, net/http %s %s", r.Status, r.Minor, q.Proto, q.Status)
	}
	got := NoBody
	switch {
	case head || q.Body == http.NoBody || q.ContentLength == 0:
	case len(q.TransferEncoding) > 0:
		got = ByChunks
	case q.ContentLength > 0:
		got = ByLength
	default:
		got = UntilClose
	}
	if r.Status == http.StatusSwitchingProtocols {
		kind = got // net/http exposes the tunnel as a body
	}
	if kind == ByChunks && r.Minor == 0 {
		got = kind // net/http ignores Transfer-Encoding in HTTP/1.0
	}
	if got != kind || (kind == ByLength && q.ContentLength != length) {
		t.Fatalf("body %d of %d, net/http %d of %d", kind, length, got, q.ContentLength)
	}
	sameFields(t, r.Fields, whole, q.Header)
}

func hasRepeatedFraming(r *Response, b []byte) bool {
	lines := 0
	for _, f := range r.Fields {
		if f.ID != ContentLength && f.ID != TransferEncoding {
			continue
		}
		if lines++; lines > 1 || bytes.Contains(f.Value.Of(b), []byte(",")) {
			return true
		}
	}
	return false
}

// FuzzChunked checks that net/http decodes the same body, that the result depends neither on how
// the input is split nor on the output buffer size, and that re-encoding the body round-trips.
func FuzzChunked(f *testing.F) {
	addCorpusSeeds(f, "chunks")
	f.Fuzz(func(t *testing.T, b []byte, at uint16) {
		if len(b) > 2000 {
			return // longer inputs add no coverage and are slow to decode byte by byte
		}
		const overhead = 500
		want := decode(b, overhead, 0, len(b))
		cut := min(int(at), len(b))
		for room := range 3 {
			if got := decode(b, overhead, room, cut, len(b)); !reflect.DeepEqual(got, want) {
				t.Fatalf("whole: %+v; cut at %d, with room %d: %+v", want, cut, room, got)
			}
		}
		theirs, err := io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(b)))
		if want.err == nil && !strings.HasPrefix(string(theirs), want.body) {
			t.Fatalf("%q, net/http %q", want.body, theirs)
		}
		if !want.done {
			return
		}
		if err != nil || want.body != string(theirs) {
			t.Fatalf("%q, net/http %q, %v", want.body, theirs, err)
		}
		var out []byte
		for part := range slices.Chunk([]byte(want.body), 7) {
			out = append(append(AppendChunkHead(out, len(part)), part...), "\r\n"...)
		}
		out = append(AppendChunkHead(out, 0), "\r\n"...)
		if got := decode(out, 1, 0, len(out)); got.body != want.body || !got.done || got.took != len(out) {
			t.Fatalf("%q encoded as %q: %+v", want.body, out, got)
		}
	})
}

// FuzzAppendHead checks that a translated HTTP/2 request is either rejected or parses back to the
// same values.
func FuzzAppendHead(f *testing.F) {
	f.Add("GET", "/a?b", "a:80", "x", " y ")
	f.Add("GET /x HTTP/1.1", "/ HTTP/1.1\r\nX: y", "a\r\n", "x:", "y\r\nz")
	f.Fuzz(func(t *testing.T, method, target, authority, name, value string) {
		b, err := AppendHead(nil, method, target, authority)
		if err != nil {
			return
		}
		b, err = AppendHeadField(b, name, value)
		if err != nil {
			return
		}
		b = append(b, "\r\n"...)
		var r Request
		n, err := r.Parse(b, Limits{})
		if err != nil {
			switch err {
			case errConnect, errAsterisk, errExpect: // well-formed but unsupported
				return
			}
			t.Fatalf("%q: %v", b, err)
		}
		if n != len(b) || len(r.Fields) != 2 || r.Length != 0 || string(r.Method.Of(b)) != method ||
			string(r.Target.Of(b)) != target || string(r.Host.Of(b)) != authority ||
			string(r.Fields[1].Name.Of(b)) != name || string(r.Fields[1].Value.Of(b)) != strings.Trim(value, " \t") {
			t.Fatalf("%q came back as %s", b, describeMessage(&r, b))
		}
	})
}

// FuzzIPv6 checks that a bracketed address is valid exactly if netip accepts it and it has no zone.
func FuzzIPv6(f *testing.F) {
	for _, s := range []string{"::", "::1", "1::", "1:2:3:4:5:6:7:8", "::1.2.3.4", "1:2:3:4:5:6:1.2.3.4", ":::", "1:::2", "::1::", "1.2.3.4", "12345::", ":1", "1:", "::01.2.3.4", "1:2:3:4:5:6:7::", "::2:3:4:5:6:7:8:9"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		a, err := netip.ParseAddr(s)
		want := err == nil && a.Is6() && a.Zone() == ""
		if got := ValidHost("[" + s + "]"); got != want && !strings.Contains(s, "%") {
			t.Fatalf("%q: %t, netip says %t", s, got, want)
		}
	})
}
