package config

import (
	"net/netip"
	"reflect"
	"strings"
	"time"
)

const referenceHead = `# Configuration

All keys are optional: ` + "`quorate serve`" + ` starts without a file. This page is made from the code.

| you want to | |
|---|---|
| begin with a file that has every key, commented | ` + "`quorate config print > quorate.yaml`" + ` |
| know whether a file is valid | ` + "`quorate config check quorate.yaml`" + ` |
| see the keys of a replica, and where each value comes from | ` + "`quorate config print --effective --config quorate.yaml`" + ` |
| see the ` + "`shared`" + ` keys that a cluster has, as a file | ` + "`quorate config print --cluster`" + ` |
| change a ` + "`shared`" + ` key of a cluster | [` + "`quorate config apply quorate.yaml`" + `](#shared) |

## Ways to set a key

If a key is set in more than one way, the one further down counts:

| | ` + "`traffic.timeouts.idle`" + ` | an item of a list |
|---|---|---|
| file, ` + "`--config FILE` or `QUORATE_CONFIG`" + ` | ` + "`traffic: {timeouts: {idle: 30s}}`" + ` | ` + "`traffic: {listeners: [{address: \":8443\"}]}`" + ` |
| environment | ` + "`QUORATE_TRAFFIC__TIMEOUTS__IDLE=30s`" + ` | ` + "`QUORATE_TRAFFIC__LISTENERS__0__ADDRESS=:8443`" + ` |
| command line | ` + "`--set traffic.timeouts.idle=30s`" + ` | ` + "`--set traffic.listeners[0].address=:8443`" + ` |

In the environment and on the command line a list of plain values has commas: ` + "`--set cluster.join=lb1:7301,lb2:7301`" + `. An
entry of a map is a key of its own: ` + "`--set upstream.upgrade.connectors.app-1=http://10.0.1.21:8080`" + `.

Docker's ` + "`--env-file`" + ` passes quotation marks on as a part of the value, and quorate refuses them: write values there without.

## Values

| | |
|---|---|
| duration | ` + "`10s`, `5m`, `7d`" + ` |
| size | bytes, or ` + "`8KiB`, `1MiB`, `1GiB`" + ` |
| 0 | switches a time-out or a limit off, unless the meaning of the key says something else |
| auto | the replica decides; the meaning says how |
| empty default | not set |
| file | its name. Where it holds secrets or tokens, there is one in each line, and lines that begin with ` + "`#`" + ` are comments. It may be as Windows or an editor saves it |
| restart: no | ` + "`systemctl reload quorate`" + ` or SIGHUP takes over a new value, and new contents of a file. To name a file where there was none, or none any more, needs a restart |

Certificates of listeners are also read again by themselves when their files change.

Paths are literal: quorate does not expand ` + "`~`" + ` or environment variables.

## Size limits

| What | Limit |
|---|---|
| The file | 4 MiB |
| Keys, values and error page files, with YAML anchors expanded | 16 MiB |
| Number of keys, with anchors expanded | 524,288 |
| Number of list items, with anchors expanded | 1,048,576 |
| Rules, static workers, listeners and certificates together | 50,000 |
| ` + "`shared.rules`" + ` | 10,000 rules, and 2 MiB for all their values, including headers and error pages |
| Rules and static workers in one change | 4 MiB |

An alias or an error page counts in full each time it is used. To share one between many hosts, put it into a single rule that
matches all of them. YAML merge keys (` + "`<<`" + `) are not supported. The limits apply to new changes: an existing Raft log, snapshot or
backup still opens.
`

const referenceShared = `
` + "`quorate config apply quorate.yaml`" + ` changes the keys that the file has, on all replicas at once and without a restart;
` + "`--dry-run`" + ` shows what would change. By HTTP: [` + "`POST /api/v1/settings`" + `](api.md#post-apiv1settings). If a replica's file says something
else, ` + "`quorate status`" + ` names the problem ` + "`config_differs`" + `.
`

// Reference is docs/configuration.md: every key with its default, its values and its meaning.
func Reference() string {
	var b strings.Builder
	b.WriteString(referenceHead)
	b.WriteString("\n## All keys\n\n| section | |\n|---|---|\n")
	root := newSection(reflect.TypeFor[Config]())
	for _, f := range fieldsOf(root.Type()) {
		b.WriteString("| [`" + f.name + "`](#" + f.name + ") | " + f.tag.Get("doc") + " |\n")
	}
	for _, f := range fieldsOf(root.Type()) {
		referenceSection(&b, root.FieldByIndex(f.index), f.name, "## ", f.tag.Get("doc"))
	}
	return b.String()
}

// referenceSection writes a table of the keys of v, and then the sections in it.
func referenceSection(b *strings.Builder, v reflect.Value, path, heading, doc string) {
	b.WriteString("\n" + heading + path + "\n\n" + doc + ".\n")
	shared := inside(path, "shared")
	if path == "shared" {
		b.WriteString(referenceShared)
	}
	var inner []func()
	rows := false
	for _, f := range fieldsOf(v.Type()) {
		fv, at, doc := v.FieldByIndex(f.index), join(path, f.name), f.tag.Get("doc")
		switch {
		case isSection(f.typ):
			inner = append(inner, func() { referenceSection(b, fv, at, "### ", doc) })
			continue
		case isOptional(f.typ):
			inner = append(inner, func() { referenceSection(b, newSection(f.typ.Elem()), at, "### ", doc) })
			continue
		case isObjects(f.typ):
			inner = append(inner, func() { referenceSection(b, newSection(f.typ.Elem()), at+"[]", "### ", "An item of `"+at+"`") })
		}
		if !rows {
			rows = true
			b.WriteString("\n| key | default | value | meaning |")
			if !shared {
				b.WriteString(" restart |")
			}
			b.WriteString("\n|---|---|---|---|" + map[bool]string{false: "---|"}[shared] + "\n")
		}
		b.WriteString("| `" + at + "` | " + code(defaultOf(fv)) + " | " + valuesOf(f, at) + " | " + doc + " |")
		if !shared {
			b.WriteString(map[bool]string{true: " no |", false: " yes |"}[f.tag.Get("reload") != ""])
		}
		b.WriteString("\n")
	}
	for _, section := range inner {
		section()
	}
}

func code(s string) string {
	if s == "" {
		return ""
	}
	return "`" + s + "`"
}

// defaultOf is the default as the file would have it, "" for an empty one.
func defaultOf(v reflect.Value) string {
	if text := shortFlow(v); text != `""` && text != "[]" && text != "{}" {
		return text
	}
	return ""
}

// valuesOf says in short what a key takes.
func valuesOf(f field, path string) string {
	t := f.typ
	auto := ""
	if isAuto(t) {
		auto, t = "`auto` or ", reflect.New(t).Elem().FieldByName("Value").Type()
	}
	if isObjects(t) {
		if short, found := shortField(t.Elem()); found {
			return "list: " + short.name + ", or " + items(path)
		}
		return "list: " + items(path)
	}
	list := ""
	if isList(t) {
		list, t = "list: ", t.Elem()
	}
	if t.Kind() == reflect.Map {
		list, t = "map: ", t.Elem()
	}
	return auto + list + scalarOf(t, f.tag)
}

// items links to the table of an item's keys. A heading's anchor has no dots and brackets.
func items(path string) string {
	return "[keys of an item](#" + strings.NewReplacer(".", "", "[]", "").Replace(path) + ")"
}

// scalarOf is valuesOf a single value of type t.
func scalarOf(t reflect.Type, tag reflect.StructTag) string {
	low, high := tag.Get("min"), tag.Get("max")
	switch {
	case tag.Get("oneof") != "":
		return "`" + strings.ReplaceAll(tag.Get("oneof"), "|", "`, `") + "`"
	case low != "" && high != "":
		return low + " to " + high
	case tag.Get("file") != "":
		return "file"
	}
	text := ""
	switch t {
	case reflect.TypeFor[bool]():
		return "`true`, `false`"
	case reflect.TypeFor[int]():
		text = "number"
	case reflect.TypeFor[time.Duration]():
		text = "duration"
	case reflect.TypeFor[Size]():
		text = "size"
	case reflect.TypeFor[Rate]():
		text = "rate: `100/s`"
	case reflect.TypeFor[ByteRate]():
		text = "rate: `500B/s`"
	case reflect.TypeFor[Share]():
		text = "0 to 1"
	case reflect.TypeFor[netip.Prefix]():
		text = "network: `10.0.0.0/8`"
	default:
		text = ruleText(tag.Get("rule"))
	}
	switch {
	case low != "":
		text += ", at least " + low
	case high != "":
		text += ", at most " + high
	}
	return text
}

// ruleText is what a text must be.
func ruleText(rule string) string {
	if rule == "" || rule == "given" || rule == "header_value" {
		return "text"
	}
	must := checkText(rule, "\x00")
	return strings.TrimPrefix(strings.TrimPrefix(must, "must be "), "auto or ")
}
