package files

import (
	"strconv"
	"strings"
)

// NormalizeRange prepares the value of a Range header for http.ServeContent, which deviates from
// RFC 9110, section 14, in three ways: it refuses other units instead of ignoring them, compares
// the unit case-sensitively, and sends a range of no bytes. The result is "" if the header must be
// ignored.
func NormalizeRange(value string, size int64) string {
	unit, set, _ := strings.Cut(value, "=")
	if size == 0 || !strings.EqualFold(unit, "bytes") {
		return ""
	}
	ranges := strings.Split(set, ",")
	for i, r := range ranges {
		first, last, _ := strings.Cut(r, "-")
		if n, err := strconv.ParseInt(strings.TrimSpace(last), 10, 64); err == nil && n == 0 && strings.TrimSpace(first) == "" {
			ranges[i] = strconv.FormatInt(size, 10) + "-" // equally unsatisfiable
		}
	}
	return "bytes=" + strings.Join(ranges, ",")
}
