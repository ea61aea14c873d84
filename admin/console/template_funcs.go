package console

import (
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// templateFuncs are available in all templates.
var templateFuncs = template.FuncMap{
	"when":       absoluteTime,
	"ago":        relativeTime,
	"number":     formatNumber,
	"took":       formatSeconds,
	"size":       textfmt.Size,
	"rate":       formatRate,
	"latency":    formatLatency,
	"errorShare": formatErrorShare,
	"errorClass": errorClass,
	"plural":     formatPlural,
	"marked":     renderBackticks,
	"diffLines":  diffLines,
	"earliest":   api.EarliestMoment,
	"address":    func(path string) string { return (&url.URL{Path: path}).String() },
}

// renderBackticks escapes text and renders the spans between backticks as code.
func renderBackticks(text string) template.HTML {
	var b strings.Builder
	for i, part := range strings.Split(text, "`") {
		part = template.HTMLEscapeString(part)
		if i%2 == 1 {
			part = "<code>" + part + "</code>"
		}
		b.WriteString(part)
	}
	return template.HTML(b.String())
}

// diffLines returns the lines of a unified diff, without the two of its header.
func diffLines(diff string) []string {
	lines := slices.Collect(strings.Lines(diff))
	return lines[min(2, len(lines)):]
}

// absoluteTime renders a timestamp, which the page's JavaScript converts to the user's time zone.
func absoluteTime(t time.Time) template.HTML { return timeElement(t, "") }

// relativeTime renders a timestamp that the page's JavaScript displays as an age. The server emits
// the absolute time, so the HTML does not change as time passes.
func relativeTime(t time.Time) template.HTML { return timeElement(t, ` class="ago"`) }

func timeElement(t time.Time, class string) template.HTML {
	if t.IsZero() {
		return "–"
	}
	// Fractions of a second are omitted, because times derived from peer reports jitter.
	t = t.UTC()
	return template.HTML("<time" + class + ` datetime="` + t.Format(time.RFC3339) + `">` + textfmt.Time(t, time.UTC) + "</time>")
}

// formatNumber formats a number with thousands separators, such as 1,234,567.
func formatNumber(n any) string {
	var s string
	switch n := n.(type) {
	case int:
		s = strconv.Itoa(n)
	case int64:
		s = strconv.FormatInt(n, 10)
	case uint64:
		s = strconv.FormatUint(n, 10)
	case float64:
		s = strconv.FormatFloat(n, 'f', 1, 64)
		if n >= 10 {
			s = strconv.FormatFloat(n, 'f', 0, 64)
		}
		s = strings.TrimSuffix(s, ".0")
	}
	return textfmt.GroupDigits(s)
}

// formatPlural formats a count with its noun, such as "1 worker" or "1,000 workers".
func formatPlural(n int, one, many string) string {
	if n == 1 {
		many = one
	}
	return formatNumber(n) + " " + many
}

// formatSeconds formats a duration given in seconds, such as "0.4 ms", "38 ms" or "1.2 s".
func formatSeconds(seconds float64) string {
	if seconds < 0.01 {
		return strings.TrimSuffix(strconv.FormatFloat(seconds*1000, 'f', 1, 64), ".0") + " ms"
	}
	if seconds < 1 {
		return strconv.FormatFloat(seconds*1000, 'f', 0, 64) + " ms"
	}
	return strconv.FormatFloat(seconds, 'f', 1, 64) + " s"
}

// To returns the URL of a console page, preserving the point in time being viewed. The remaining
// arguments are alternating query parameter names and values.
func (q *request) To(path string, parameters ...string) string {
	v := url.Values{}
	if q.At != "" {
		v.Set("at", q.At)
	}
	return buildURL(url.URL{Path: path}, v, parameters)
}

// With returns the URL of the current page with the given parameters changed. An empty value
// removes a parameter.
func (q *request) With(parameters ...string) string {
	return buildURL(url.URL{Path: q.URL.Path, RawPath: q.URL.RawPath}, q.URL.Query(), parameters)
}

// Worker returns the URL of a worker's page.
func (q *request) Worker(route string) string {
	v := url.Values{}
	if q.At != "" {
		v.Set("at", q.At)
	}
	return endpoint.URL("/workers/{route}", route, v)
}

func buildURL(u url.URL, v url.Values, parameters []string) string {
	for i := 0; i+1 < len(parameters); i += 2 {
		if v.Set(parameters[i], parameters[i+1]); parameters[i+1] == "" {
			v.Del(parameters[i])
		}
	}
	u.RawQuery = v.Encode()
	return u.String()
}
