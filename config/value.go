package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// A Size is a number of bytes, written as 512, 8KiB, 1MiB or 1GiB.
type Size int64

// A Rate is a number of events per second, written as 100/s.
type Rate float64

// A ByteRate is a number of bytes per second, written as 500B/s or 64KiB/s.
type ByteRate int64

// A Share is a fraction from 0 to 1.
type Share float64

// Auto is a value that can be "auto", in which case Given is false.
type Auto[T any] struct {
	Given bool
	Value T
}

// Or returns a.Value if it is set, and otherwise the argument.
func (a Auto[T]) Or(auto T) T {
	if a.Given {
		return a.Value
	}
	return auto
}

// automatic is a marker method that lets isAuto recognize any Auto[T] through reflection.
func (Auto[T]) automatic() {}

const (
	maxText = 4096 // maximum length of a string, in bytes
	maxDays = math.MaxInt64 / int64(24*time.Hour)
)

// Errors that describe the expected format of a value.
var (
	errText     = mustBe("UTF-8 without control characters, at most 4096 bytes")
	errBool     = mustBe("true or false")
	errInt      = mustBe("an integer from 0 to 2147483647")
	errDuration = mustBe("a duration such as 10s, 5m or 7d")
	errSize     = mustBe("a size such as 512, 8KiB or 1GiB")
	errRate     = mustBe("a rate such as 100/s")
	errByteRate = mustBe("a rate such as 500B/s or 64KiB/s")
	errShare    = mustBe("a fraction from 0 to 1, such as 0.2")
	errList     = mustBe("a list: [a, b]")
	errPrefix   = mustBe("a network such as 10.0.0.0/8")
)

// mustBe is the error for a malformed value. The string describes the expected format, such as
// "true or false".
type mustBe string

func (e mustBe) Error() string { return "must be " + string(e) }

// orAuto extends a format error to mention that "auto" is also accepted.
func orAuto(rule error) error {
	form, ok := errors.AsType[mustBe](rule)
	switch {
	case !ok:
		return rule
	case form == errBool:
		return "auto, " + form
	}
	return "auto or " + form
}

// parseText parses s into the scalar v.
func parseText(v reflect.Value, s string) error {
	switch p := v.Addr().Interface().(type) {
	case *string:
		return parseInto(p, s, errText, func(s string) (string, bool) { return s, goodText(s) })
	case *bool:
		return parseInto(p, s, errBool, parseBool)
	case *int:
		return parseInto(p, s, errInt, parseInt)
	case *time.Duration:
		return parseInto(p, s, errDuration, parseDuration)
	case *Size:
		return parseInto(p, s, errSize, parseSize)
	case *Rate:
		return parseInto(p, s, errRate, parseRate)
	case *ByteRate:
		return parseInto(p, s, errByteRate, parseByteRate)
	case *Share:
		return parseInto(p, s, errShare, parseShare)
	case *netip.Prefix:
		return parseInto(p, s, errPrefix, parsePrefix)
	}
	panic(fmt.Sprintf("config: no text form for %s", v.Type()))
}

func parseInto[T any](p *T, s string, rule error, parse func(string) (T, bool)) error {
	v, ok := parse(s)
	if !ok {
		return rule
	}
	*p = v
	return nil
}

// formatText is the inverse of parseText.
func formatText(v reflect.Value) string {
	switch x := v.Interface().(type) {
	case time.Duration:
		return formatDuration(x)
	case Size:
		return formatSize(int64(x))
	case Rate:
		if x == 0 {
			return "0"
		}
		return strconv.FormatFloat(float64(x), 'f', -1, 64) + "/s"
	case ByteRate:
		if x == 0 {
			return "0"
		}
		if s := formatSize(int64(x)); strings.HasSuffix(s, "B") {
			return s + "/s"
		}
		return strconv.FormatInt(int64(x), 10) + "B/s"
	case Share:
		return strconv.FormatFloat(float64(x), 'f', -1, 64)
	}
	return fmt.Sprint(v.Interface())
}

func goodText(s string) bool {
	return len(s) <= maxText && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// parseBool reads the booleans of YAML 1.2, and also yes, no, on and off, which YAML 1.1 had.
func parseBool(s string) (value, ok bool) {
	switch s {
	case "true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON":
		return true, true
	case "false", "False", "FALSE", "no", "No", "NO", "off", "Off", "OFF":
		return false, true
	}
	return false, false
}

func parseInt(s string) (int, bool) {
	n, err := strconv.ParseUint(s, 10, 31)
	return int(n), err == nil
}

// parseDuration is like time.ParseDuration, but also accepts days and rejects negative durations.
func parseDuration(s string) (time.Duration, bool) {
	var days int64
	if before, after, found := strings.Cut(s, "d"); found {
		n, err := strconv.ParseUint(before, 10, 63)
		if err != nil || int64(n) > maxDays {
			return 0, false
		}
		days, s = int64(n), cmp.Or(after, "0")
	}
	d, err := time.ParseDuration(s)
	if err != nil || strings.ContainsAny(s, "+-") {
		return 0, false
	}
	d += time.Duration(days) * 24 * time.Hour
	return d, d >= 0
}

// formatDuration formats d with a single unit if possible, such as 7d, 5m or 75s.
func formatDuration(d time.Duration) string {
	for _, u := range []struct {
		unit time.Duration
		name string
		from time.Duration
	}{{24 * time.Hour, "d", 24 * time.Hour}, {time.Hour, "h", time.Hour}, {time.Minute, "m", 2 * time.Minute}} {
		if d >= u.from && d%u.unit == 0 {
			return strconv.FormatInt(int64(d/u.unit), 10) + u.name
		}
	}
	if d%time.Second == 0 && d < 10*time.Minute {
		return strconv.FormatInt(int64(d/time.Second), 10) + "s"
	}
	return d.String()
}

var sizeUnits = []struct {
	name string
	n    int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}}

func parseSize(s string) (Size, bool) {
	unit := int64(1)
	for _, u := range sizeUnits {
		if n, found := strings.CutSuffix(s, u.name); found {
			s, unit = n, u.n
			break
		}
	}
	n, err := strconv.ParseUint(s, 10, 63)
	if err != nil || int64(n) > math.MaxInt64/unit {
		return 0, false
	}
	return Size(int64(n) * unit), true
}

func formatSize(n int64) string {
	for _, u := range sizeUnits {
		if u.n > 1 && n >= u.n && n%u.n == 0 {
			return strconv.FormatInt(n/u.n, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

func parseRate(s string) (Rate, bool) {
	n, found := strings.CutSuffix(s, "/s")
	if !found && s != "0" {
		return 0, false
	}
	f, ok := parseDecimal(n)
	return Rate(f), ok && f <= 1e12
}

func parseByteRate(s string) (ByteRate, bool) {
	n, found := strings.CutSuffix(s, "/s")
	if !found && s != "0" {
		return 0, false
	}
	size, ok := parseSize(n)
	return ByteRate(size), ok
}

func parseShare(s string) (Share, bool) {
	f, ok := parseDecimal(s)
	return Share(f), ok && f <= 1
}

// parseDecimal parses plain decimals such as 12 and 0.25, without sign or exponent.
func parseDecimal(s string) (float64, bool) {
	if s == "" || strings.Trim(s, "0123456789.") != "" {
		return 0, false
	}
	f, err := strconv.ParseFloat(s, 64)
	return f, err == nil
}

// parsePrefix parses a network or a single address. Host bits are cleared.
func parsePrefix(s string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" {
		a = a.Unmap()
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	p, err := netip.ParsePrefix(s)
	if err != nil {
		return netip.Prefix{}, false
	}
	if p.Addr().Is4In6() {
		if p.Bits() < 96 {
			return netip.Prefix{}, false
		}
		p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	return p.Masked(), true
}
