package proxy

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/internal/files"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/internal/memstore"
	"github.com/quorate/quorate/proxy/route"
)

func findFile(x *exchange) files.Lookup {
	return x.p.files.Find(files.Request{Facts: &x.facts, Matched: &x.matched, Target: x.req.target(), Options: x.p.cfg.Path})
}

// checkFiles responds to a request whose action is files, unless it falls back to a worker.
func checkFiles(x *exchange) (r *local.Response) {
	if !x.matched.ServesFiles() {
		return nil
	}
	l := findFile(x)
	if l.Status == 0 {
		x.matched.FallBack()
		return nil
	}
	defer func() {
		if l.File != nil && (r == nil || r.File == nil) {
			l.File.Close()
		}
	}()
	x.result.fromFiles = true
	if path := l.GuardedPath(); path != "" {
		if r := authorizeFile(x, x.matched.PublicPath(path)); r != nil {
			return r
		}
	}
	switch {
	case l.Status == 200:
		if x.matched.Files().Precompressed {
			x.matched.VaryByEncoding()
		}
		return &local.Response{Status: 200, File: l.File}
	case l.Status == 301:
		return &local.Response{Status: 301, Headers: []string{"Location: " + l.Location}}
	case l.Status == 405:
		return &local.Response{Status: 405, Message: msgMethod, Headers: []string{"Allow: GET, HEAD"}}
	case l.Err == fs.ErrNotExist: // requests with a cause bypass access log sampling
		return &local.Response{Status: l.Status}
	}
	r = &local.Response{Status: l.Status, Cause: fmt.Errorf("static files: %w", l.Err)}
	if l.Status != 403 && l.Status != 404 {
		r.Outcome = outcome.ProxyError
	}
	return r
}

// authorizeFile applies the access rules for the own path of an index file, a fallback or a sibling's file.
func authorizeFile(x *exchange, path route.Path) *local.Response {
	var d route.Decision
	if d.DeniesPath(&x.facts, path) {
		return refuseByDecision(x, &d)
	}
	if r := authenticate(x); r != nil || x.matched.Auth(0) == nil {
		return r
	}
	return x.p.auth.AuthorizeFile(x.p.shutdown.lifetime, authRequest(x), path)
}

// A FileInspection describes how a request with `action: files` would be served.
type FileInspection struct {
	Detail  string // what the lookup found
	Status  int    // 0 if the request goes to a worker
	Outcome string
}

// inspectionMemory is the limit of the store that serves one inspection.
const inspectionMemory = 1 << 20

// explainFiles looks up the file for a request without sending it.
func explainFiles(x *exchange, in *Inspection) *local.Response {
	if !x.matched.ServesFiles() || x.p.cfg.Files == nil {
		return nil
	}
	x.p.files.Store = files.NewStore(x.p.cfg.Files, memstore.New(inspectionMemory))
	l := findFile(x)
	if l.File != nil {
		defer l.File.Close()
	}
	detail, outcome := l.Describe(x.matched.Files().Root)
	var d route.Decision
	if path := l.GuardedPath(); path != "" && d.DeniesPath(&x.facts, x.matched.PublicPath(path)) {
		in.Files = &FileInspection{detail, d.Status, d.Cause()}
	} else {
		in.Files = &FileInspection{detail, l.Status, outcome + describeAuth(&x.matched)}
	}
	return nil
}

const maxFilePiece = 256 << 10

var errFileTruncated = errors.New("the file could not be read to its end")

// writeFile responds with a file, and closes it.
func (w *responseWriter) writeFile(f *files.File) {
	defer f.Close()
	switch refused, err := files.Send(fileClient{w.x}, f, &w.x.facts); {
	case refused:
	case err == nil:
		w.complete(nil)
	case err == errFileTruncated:
		w.x.result.outcome = outcome.ProxyError
		w.abort("quorate", err)
	default:
		w.abort("client", err)
	}
}

// fileClient implements files.Client.
type fileClient struct{ x *exchange }

func (c fileClient) Refuse(status int, headers ...string) {
	c.x.response.writeLocal(&local.Response{Status: status, Headers: headers})
}

func (c fileClient) WriteHeaders(f *files.File, status int, lines string, length int64) error {
	x := c.x
	x.acquireBuffers()
	if !x.body.discard() {
		x.client.closing, x.client.lingering = true, true
	}
	x.result.status = status
	return x.response.writeFileHeaders(f, status, lines, length, x.req.method == "HEAD" || status == 304)
}

// WriteData sends part of a file. A short part shares one write with the headers.
func (c fileClient) WriteData(b []byte) error {
	c.x.result.sent += int64(len(b))
	return c.x.response.writeLarge(b)
}

func (c fileClient) CopyData(r io.Reader, n int64) error {
	x := c.x
	if f, offset, ok := files.Locate(r); ok && x.response.directConn() != nil {
		sent, err := c.sendFile(f, offset, n)
		if err != errors.ErrUnsupported {
			return err
		}
		r, n = io.NewSectionReader(f, offset+sent, n-sent), n-sent
	}
	buf := bigBuffers.Get().(*[bigBuffer]byte)
	defer bigBuffers.Put(buf)
	for ; n > 0; n -= bigPiece {
		part := buf[:min(n, bigPiece)]
		if _, err := io.ReadFull(r, part); err != nil {
			return errFileTruncated
		}
		if x.timing.expired(time.Now()) {
			return errRequestTimeout
		}
		if err := c.WriteData(part); err != nil {
			return err
		}
	}
	return nil
}

// sendFile sends part of a file with sendfile(2), in pieces so that max_request_time applies. It returns
// errors.ErrUnsupported if the rest must be copied.
func (c fileClient) sendFile(f *os.File, offset, n int64) (sent int64, err error) {
	x := c.x
	err = x.response.flushOutput(n > 0)
	for err == nil && sent < n {
		if x.timing.expired(time.Now()) {
			return sent, errRequestTimeout
		}
		var k int
		k, err = x.response.directConn().SendFile(f, offset+sent, int(min(n-sent, maxFilePiece)))
		sent += int64(k)
		x.result.sent += int64(k)
	}
	if err == io.ErrUnexpectedEOF {
		err = errFileTruncated
	}
	return sent, err
}
