package compare

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/logformat"
)

// LogCounts describes the access log lines that were read.
type LogCounts struct {
	Lines        int `json:"lines"`
	Unreadable   int `json:"unreadable"`
	OtherMethods int `json:"other_methods"` // neither GET nor HEAD
}

// A LogReader extracts requests from access logs.
type LogReader struct {
	LogCounts
	formats [][]logformat.Item
	hosts   []string
}

var logDirective = regexp.MustCompile(`%%|%[<>!\d,]*(\{[^}]*\})?[<>]?(\^..|[A-Za-z])`)

// NewLogReader returns a reader for a format in httpd's LogFormat syntax. If format is "", it reads
// common, combined and vhost_combined. A line without a host yields a request for each given host.
func NewLogReader(format string, hosts ...string) (*LogReader, error) {
	formats := []string{`%v:%p %h %l %u %t "%r" %>s %b`, "common"} // the last field includes any further ones
	if format != "" {
		// A field that quorate cannot write can still be skipped.
		formats = []string{logDirective.ReplaceAllStringFunc(format, func(d string) string {
			if _, err := logformat.Parse(d); err != nil {
				return "%l"
			}
			return d
		})}
	}
	l := &LogReader{hosts: hosts}
	for _, f := range formats {
		items, _ := logformat.Parse(f)
		if !slices.ContainsFunc(items, func(it logformat.Item) bool { return it.Field == logformat.RequestLine || it.Field == logformat.Path }) {
			return nil, errors.New("must be common, combined, vhost_combined, or an httpd LogFormat string with %r or %U")
		}
		l.formats = append(l.formats, items)
	}
	return l, nil
}

// Read adds the GET and HEAD requests of a log, which can be gzipped, to s. It calls progress
// regularly. The end of a truncated file counts as an unreadable line.
func (l *LogReader) Read(log io.Reader, s *Sample, progress func()) error {
	const maxLineBytes = 64 << 10
	in := bufio.NewReaderSize(log, maxLineBytes)
	if magic, _ := in.Peek(2); string(magic) == "\x1f\x8b" {
		unzipped, err := gzip.NewReader(in)
		if err != nil {
			return err
		}
		in = bufio.NewReaderSize(unzipped, maxLineBytes)
	}
	for {
		raw, err := in.ReadSlice('\n')
		line, broken := strings.TrimRight(string(raw), "\r\n"), false
		for err == bufio.ErrBufferFull {
			_, err = in.ReadSlice('\n')
			broken = true
		}
		if err == io.ErrUnexpectedEOF {
			err, broken = io.EOF, true
		}
		if line != "" || broken {
			if l.Lines++; l.Lines%10000 == 0 {
				progress()
			}
			switch r, ok := l.parse(line); {
			case !ok || broken:
				l.Unreadable++
			case r.Method != "GET" && r.Method != "HEAD":
				l.OtherMethods++
			case r.Host == "":
				for _, host := range l.hosts {
					s.Add(Request{r.Method, host, r.Target})
				}
			default:
				s.Add(r)
			}
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// parse returns the request of a log line, whose host can be "". For GET and HEAD, the request is
// safe to send.
func (l *LogReader) parse(line string) (Request, bool) {
	for _, format := range l.formats {
		values, steps := make([]string, len(format)), 500
		if !match(format, line, values, &steps) {
			continue
		}
		method := "GET"
		var host, target, query string
		for i, it := range format {
			switch v := values[i]; {
			case it.Field == logformat.RequestLine:
				method, target, _ = strings.Cut(unescape(v), " ")
				target, _, _ = strings.Cut(target, " HTTP/")
			case it.Field == logformat.Method:
				method = v
			case it.Field == logformat.Path && target == "":
				// httpd logs the decoded path. In %U%q, this value includes the query.
				path, rest, found := strings.Cut(unescape(v), "?")
				if target = escape(path, "%#"); found {
					target += "?" + rest
				}
			case it.Field == logformat.Query && strings.HasPrefix(v, "?"):
				query = unescape(v)
			case it.Field == logformat.Host && host == "", it.Field == logformat.RequestHeader && strings.EqualFold(it.Arg, "Host"):
				host = cmp.Or(HostName(v), host)
			}
		}
		if !strings.Contains(target, "?") {
			target += query
		}
		if scheme, rest, ok := strings.Cut(target, "://"); ok && (scheme == "http" || scheme == "https") {
			_, path, _ := strings.Cut(rest, "/") // the authority is not used
			target = "/" + path
		}
		ok := strings.HasPrefix(target, "/") || method == "OPTIONS" || method == "CONNECT"
		return Request{method, host, escape(target, "")}, ok
	}
	return Request{}, false
}

// match splits a line into the values of the format's fields. A value extends to the literal text
// that follows it. If the rest of the line then does not match, it extends to the next occurrence,
// because user names and lists of addresses contain spaces. steps limits this backtracking.
func match(format []logformat.Item, line string, values []string, steps *int) bool {
	line, ok := strings.CutPrefix(line, format[0].Text)
	if !ok || len(format) == 1 {
		return ok
	}
	field := format[0].Field
	if field == logformat.None {
		return match(format[1:], line, values[1:], steps)
	}
	next := 1 // the first of several adjacent fields gets the text of all of them
	for next < len(format) && format[next].Text == "" {
		next++
	}
	if next == len(format) {
		values[0] = line
		return true
	}
	for end := 0; end <= len(line) && *steps > 0; end++ {
		*steps--
		n := strings.Index(line[end:], format[next].Text)
		if n < 0 {
			break
		}
		end += n
		v := line[:end]
		trailingBackslashes := len(v) - len(strings.TrimRight(v, `\`))
		escaped := trailingBackslashes%2 == 1
		isNumeric := next == 1 && (field == logformat.Status || field == logformat.Port)
		switch {
		case field == logformat.Time && !strings.HasPrefix(v, "["),
			field == logformat.Host && strings.Contains(v, " "),
			isNumeric && strings.Trim(v, "-0123456789") != "":
			return false
		case escaped, field == logformat.Time && !strings.Contains(v, "]"):
		case match(format[next:], line[end:], values[next:], steps):
			values[0] = v
			return true
		}
	}
	return false
}

// unescape reverses the backslash escapes in an httpd log field.
func unescape(s string) string {
	var b []byte
	for {
		at := strings.IndexByte(s, '\\')
		if at < 0 {
			return string(b) + s
		}
		c, _, rest, err := strconv.UnquoteChar(s[at:], '"')
		if err != nil || c > 0xff {
			c, rest = '\\', s[at+1:]
		}
		b, s = append(append(b, s[:at]...), byte(c)), rest
	}
}
