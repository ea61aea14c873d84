package admin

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

// stream answers with what write writes, while it is written: with thousands of workers that is megabytes.
//
// One answer is made at a time, because a large one keeps a processor busy. While a part of it is on its way
// others have the turn, as a client may be slow.
func (m *manager) stream(ctx context.Context, w http.ResponseWriter, contentType string, write func(io.Writer)) {
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		m.fail(w, http.StatusServiceUnavailable, "Service unavailable", "the server is busy rendering this page for other clients; try again later")
		return
	}
	w.Header().Set("Content-Type", contentType)
	out := bufio.NewWriterSize(parts{w, m.turn}, 64<<10)
	write(out)
	out.Flush() // it can only fail because the client is gone
}

// parts gives the turn to others while it writes.
type parts struct {
	io.Writer
	turn chan struct{}
}

func (p parts) Write(b []byte) (int, error) {
	<-p.turn
	defer func() { p.turn <- struct{}{} }()
	return p.Writer.Write(b)
}

// readable makes a text fit for a line of the page, whatever names are in it. A character that nobody sees,
// or that steers the direction of the text, is shown as an escape. Words that are written from right to left
// are isolated, so that they do not move what stands beside them. These are characters and not elements,
// because scripts look for the text.
func readable(s string) string {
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
	return fromRight.ReplaceAllString(b.String(), isolate+"$0"+endIsolate)
}

const (
	isolate    = "\u2068" // FIRST STRONG ISOLATE
	endIsolate = "\u2069" // POP DIRECTIONAL ISOLATE
)

// fromRight matches words in scripts that are written from right to left, with the blanks between them.
var fromRight = func() *regexp.Regexp {
	const letter = `[\p{Hebrew}\p{Arabic}\p{Syriac}\p{Thaana}\p{Nko}\p{Samaritan}\p{Mandaic}\p{Adlam}]`
	return regexp.MustCompile(letter + `+(?: *` + letter + `+)*`)
}()
