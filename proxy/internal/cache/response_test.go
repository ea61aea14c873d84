package cache

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

func parseHeaders(lines string) (h Headers, isValid bool) {
	var r http1.Response
	r.Reset()
	b := []byte("HTTP/1.1 200 OK\r\n" + lines + "\r\n\r\n")
	n, err := r.Parse(b, http1.Limits{})
	return Headers{r.Fields, b}, n == len(b) && err == nil
}

func TestItemsRespectQuotes(t *testing.T) {
	for value, want := range map[string][]string{
		`a, b="x, y",, c`:   {"a", `b="x, y"`, "c"},
		`a="open, no-store`: {`a="open`, "no-store"},
	} {
		h, _ := parseHeaders("List: " + value)
		if got := slices.Collect(h.Items("list")); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}

func TestStatedLifetime(t *testing.T) {
	const date, later = "Date: Sat, 09 Jan 2027 10:00:00 GMT\r\n", "Expires: Sat, 09 Jan 2027 10:01:00 GMT"
	for lines, want := range map[string]time.Duration{
		"Server: x":                                   -1,
		"Cache-Control: MAX-AGE=5":                    5 * time.Second,
		`Cache-Control: max-age="5"`:                  5 * time.Second,
		"Cache-Control: max-age=5, max-age=9":         5 * time.Second,
		"Cache-Control: max-age=9, s-maxage=5":        5 * time.Second,
		"Cache-Control: max-age=-5":                   0,
		"Cache-Control: max-age=99999999999999999999": maxLifetime,
		`Cache-Control: note="a, max-age=9"`:          -1,
		"Cache-Control: max-age=5\r\n" + date + later: 5 * time.Second,
		date + later:                                  time.Minute,
		date + "Expires: 0":                           0,
	} {
		h, _ := parseHeaders(lines)
		d := directivesOf(h)
		if got := statedLifetime(h, &d, time.Now()); got != want {
			t.Errorf("%q: got %s, want %s", lines, got, want)
		}
	}
}

func TestEveryReasonHasANameAndAText(t *testing.T) {
	for r := NoReason + 1; r < numReasons; r++ {
		if text := (verdict{r, "X"}).String(); r.String() == "" || text == "" {
			t.Errorf("reason %d has the name %q and the text %q", r, r, text)
		}
	}
}

// A stored head is parsed again for each hit, and again after a 304 has updated it.
func FuzzHead(f *testing.F) {
	f.Add("Cache-Control: public, max-age=5\r\nETag: \"1\"\r\nConnection: a\r\nA: b", "Age: 3\r\nSet-Cookie: a=b")
	f.Add("Cache-Control: a=\"b, private\"\r\nVary: *", "Content-Length: 7\r\nExpires: 0")
	f.Fuzz(func(t *testing.T, stored, update string) {
		first, isValid := parseHeaders(stored)
		second, isValidToo := parseHeaders(update)
		if !isValid || !isValidToo {
			return
		}
		now := time.Now()
		d := directivesOf(first)
		if lifetime := statedLifetime(first, &d, now); lifetime > maxLifetime || ageOf(first) < 0 {
			t.Errorf("the lifetime is %s, and the age %s", lifetime, ageOf(first))
		}
		e := &Entry{status: 200, head: appendHead(nil, &Response{Headers: first, Status: 200, Reason: "OK"}, now)}
		e.head = appendHead(nil, e.updatedBy(&Response{Headers: second}), now)
		e.born = now
		_, lines, _ := strings.Cut(string((&Visit{entry: e}).AppendHead(nil, now)), "\r\n")
		if h, isValid := parseHeaders(strings.TrimSuffix(lines, "\r\n\r\n")); !isValid || !h.has("Date") || h.has("Content-Length") {
			t.Errorf("the head is %q", e.head)
		}
	})
}
