package manager

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// stream calls the write function and sends its output as it is produced, because with thousands of
// workers the output amounts to megabytes.
//
// Only one response is rendered at a time, because a large one occupies a CPU. The semaphore is
// released during network writes, so that a slow client does not block the others.
func (m *manager) stream(ctx context.Context, w http.ResponseWriter, contentType string, write func(io.Writer)) {
	select {
	case m.renderSem <- struct{}{}:
		defer func() { <-m.renderSem }()
	case <-ctx.Done():
		m.serveError(w, http.StatusServiceUnavailable, "Service unavailable", "the server is busy rendering this page for other clients; try again later")
		return
	}
	w.Header().Set("Content-Type", contentType)
	out := bufio.NewWriterSize(yieldingWriter{w, m.renderSem}, 64<<10)
	write(out)
	out.Flush() // fails only if the client has disconnected
}

// yieldingWriter releases the rendering semaphore for the duration of each write.
type yieldingWriter struct {
	io.Writer
	sem chan struct{}
}

func (p yieldingWriter) Write(b []byte) (int, error) {
	<-p.sem
	defer func() { p.sem <- struct{}{} }()
	return p.Writer.Write(b)
}

// escapeInvisible makes text with arbitrary names safe to display on one line. It escapes invisible
// and bidirectional control characters, and isolates right-to-left words so that they do not
// reorder the surrounding text. It isolates with Unicode characters instead of HTML elements
// because scripts parse the text.
func escapeInvisible(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r >= 0x7f }) {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			escape := strconv.QuoteRune(r)
			b.WriteString(escape[1 : len(escape)-1])
		}
	}
	return rightToLeft.ReplaceAllString(b.String(), isolate+"$0"+endIsolate)
}

const (
	isolate    = "\u2068" // FIRST STRONG ISOLATE
	endIsolate = "\u2069" // POP DIRECTIONAL ISOLATE
)

// rightToLeft matches a run of words in right-to-left scripts, including the spaces between them.
var rightToLeft = func() *regexp.Regexp {
	const letter = `[\p{Hebrew}\p{Arabic}\p{Syriac}\p{Thaana}\p{Nko}\p{Samaritan}\p{Mandaic}\p{Adlam}]`
	return regexp.MustCompile(letter + `+(?: *` + letter + `+)*`)
}()
