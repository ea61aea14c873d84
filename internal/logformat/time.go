package logformat

import (
	"fmt"
	"strings"
	"time"
)

// timeKeywords are the arguments of %{...}t that are not strftime formats.
var timeKeywords = map[string]Item{
	"":          {Field: Time},
	"sec":       {Field: UnixTime, Unit: time.Second},
	"msec":      {Field: UnixTime, Unit: time.Millisecond},
	"usec":      {Field: UnixTime, Unit: time.Microsecond},
	"msec_frac": {Field: SecondFraction, Unit: time.Millisecond},
	"usec_frac": {Field: SecondFraction, Unit: time.Microsecond},
}

// layouts maps strftime conversions to Go layouts.
var layouts = map[string]string{
	"%a": "Mon", "%A": "Monday", "%b": "Jan", "%h": "Jan", "%B": "January", "%d": "02", "%e": "_2", "%j": "002",
	"%m": "01", "%y": "06", "%Y": "2006", "%D": "01/02/06", "%F": "2006-01-02",
	"%H": "15", "%I": "03", "%M": "04", "%S": "05", "%p": "PM", "%R": "15:04", "%T": "15:04:05", "%z": "-0700", "%Z": "MST",
}

// parseTime parses the argument of %{...}t. Each strftime conversion becomes an item of its own,
// because a Go layout cannot quote literal text.
func parseTime(arg string) (items []Item, err error) {
	which, rest, _ := strings.Cut(arg, ":")
	atEnd := which == "end"
	if atEnd || which == "begin" {
		arg = rest
	}
	if item, ok := timeKeywords[arg]; ok {
		item.AtEnd = atEnd
		return []Item{item}, nil
	}
	if strings.ContainsFunc(arg, isControl) {
		return nil, errControl
	}
	for {
		at := strings.IndexByte(arg, '%')
		if at < 0 {
			return append(items, Item{Text: arg}), nil
		}
		item, conversion := Item{Text: arg[:at], AtEnd: atEnd}, arg[at:min(at+2, len(arg))]
		switch {
		case conversion == "%%":
			item.Text += "%"
		case conversion == "%s":
			item.Field, item.Unit = UnixTime, time.Second
		case layouts[conversion] != "":
			item.Field, item.Arg = TimeLayout, layouts[conversion]
		default:
			return nil, fmt.Errorf("unknown time conversion %s", conversion)
		}
		items, arg = append(items, item), arg[at+len(conversion):]
	}
}
