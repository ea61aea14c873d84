package config

import (
	"reflect"
	"regexp"
	"strings"
)

const referenceHead = `# Configuration reference

This page lists every setting and is generated from the code. All settings are optional: ` + "`quorate serve`" + ` also starts
without a configuration file.

| Command | Purpose |
|---|---|
| ` + "`quorate config print`" + ` | Print a commented starter file |
| ` + "`quorate config check FILE`" + ` | Validate a file |
| ` + "`quorate config print --effective --config FILE`" + ` | Show each effective value and its source |
| ` + "`quorate config print --cluster`" + ` | Export the shared settings of a running cluster |
| ` + "`quorate config apply FILE`" + ` | Change [shared settings](#shared) |

## Configuration sources

Flags override environment variables, which override the YAML file (` + "`--config FILE`" + ` or ` + "`QUORATE_CONFIG`" + `).

| Source | Setting | List item |
|---|---|---|
| File | ` + "`traffic: {timeouts: {idle: 30s}}`" + ` | ` + "`traffic: {listeners: [{address: \":8443\"}]}`" + ` |
| Environment | ` + "`QUORATE_TRAFFIC__TIMEOUTS__IDLE=30s`" + ` | ` + "`QUORATE_TRAFFIC__LISTENERS__0__ADDRESS=:8443`" + ` |
| Flag | ` + "`--set traffic.timeouts.idle=30s`" + ` | ` + "`--set traffic.listeners[0].address=:8443`" + ` |

In environment variables and flags, separate list values with commas (` + "`--set cluster.join=lb1:7301,lb2:7301`" + `) and set
map entries individually (` + "`--set upstream.upgrade.connectors.app-1=http://10.0.1.21:8080`" + `). Do not quote values in a
Docker ` + "`--env-file`" + `: Docker keeps the quotation marks, and quorate rejects them.

## Value types

| Type | Format |
|---|---|
| duration | ` + "`10s`" + `, ` + "`5m`" + `, ` + "`7d`" + ` |
| size | Bytes, or ` + "`8KiB`" + `, ` + "`1MiB`" + `, ` + "`1GiB`" + ` |
| rate, byte rate | ` + "`100/s`" + `, ` + "`500B/s`" + ` |
| network | ` + "`10.0.0.0/8`" + ` or a single IP address |
| HOST:PORT | IPv6 addresses need brackets and quotes: ` + "`\"[::1]:8080\"`" + ` |
| file | A path. ` + "`~`" + ` and environment variables are not expanded. Certificates and keys are PEM or [PKCS#12](tls.md#certificate-files). Secret and token files have one entry per line; ` + "`#`" + ` starts a comment line. Text is UTF-8, or UTF-16 with a byte order mark |

## JSON Schema

[` + "`quorate.schema.json`" + `](../deploy/quorate.schema.json) describes the configuration file in JSON Schema 2020-12. The deb and rpm
packages install it in ` + "`/usr/share/quorate`" + `, and the archives have it in ` + "`deploy`" + `. Use the schema of the version that you run.

For completion and descriptions in an editor that uses yaml-language-server, start the file with this comment:

    # yaml-language-server: $schema=/usr/share/quorate/quorate.schema.json

To validate a file in a CI pipeline without the quorate binary, use any validator, for example:

    check-jsonschema --schemafile quorate.schema.json quorate.yaml

The schema finds unknown keys, wrong types, malformed durations and sizes, and numbers that are out of range. Only
` + "`quorate config check`" + ` also checks addresses, paths, patterns, files, required keys, the bounds of values with a unit, and the
relations between settings.

## Reloading

` + "`quorate reload`" + ` or SIGHUP applies changes to the settings marked *Reloadable* and rereads their files. Other
settings outside ` + "`shared`" + ` require a restart, as does setting a file for the first time or unsetting it. The TLS files
of the listeners, the cluster port and the connections to workers are [reloaded automatically](tls.md#certificate-renewal).

## Size limits

| Item | Limit |
|---|---|
| Configuration file | 4 MiB, and 16 MiB for all files of a directory |
| Commas, colons, dashes of list items, question marks and opening brackets, also in strings and comments | 524,288 in all files |
| Keys, values and error page files, with YAML anchors expanded | 16 MiB |
| Number of keys, with anchors expanded | 524,288 |
| Number of list items, with anchors expanded | 1,048,576 |
| Rules, static workers, listeners and certificates together | 50,000 |
| ` + "`shared.rules`" + ` | 10,000 rules and 2 MiB, including headers and error pages |
| A regular expression in a rule | 2,048 bytes and 4,096 compiled instructions; 500,000 instructions in all rules |
| Conditions of a rule; captures and variables in one value | 32 each |
| Header changes of one rule, for requests and for responses | 1,000 each |
| Rules and static workers in one change | 4 MiB |

Every use of a YAML anchor or an error page counts toward these limits, so prefer one rule that matches many hosts.
YAML merge keys (` + "`<<`" + `) are not supported. Existing Raft logs, snapshots and backups are exempt from the limits.
`

const referenceShared = `
` + "`quorate config apply FILE`" + ` applies the settings in the file to all replicas without a restart, and ` + "`--dry-run`" + ` previews
the changes. The [admin API](api.md) equivalent is ` + "`POST /api/v1/settings`" + `. If a replica's file differs from the
replicated values, ` + "`quorate status`" + ` reports ` + "`config_differs`" + `. For examples of rules and their variables, see [Rules](rules.md).
`

// referencePage generates docs/configuration.md, which lists every key with its default, type and
// description.
func referencePage() string {
	var b strings.Builder
	b.WriteString(referenceHead)
	b.WriteString("\n## Sections\n\n")
	root := newSection(reflect.TypeFor[Config]())
	var links []string
	for _, f := range fieldsOf(root.Type()) {
		links = append(links, "[`"+f.name+"`](#"+f.name+")")
	}
	b.WriteString(strings.Join(links, ", ") + "\n")
	for _, f := range fieldsOf(root.Type()) {
		referenceSection(&b, root.FieldByIndex(f.index), f.name, "## ", f.tag.Get("doc"))
	}
	return b.String()
}

// referenceSection writes a table of the keys of v, and then the sections in it.
func referenceSection(b *strings.Builder, v reflect.Value, path, heading, doc string) {
	b.WriteString("\n" + heading + path + "\n\n" + doc + ".\n")
	if path == "shared" {
		b.WriteString(referenceShared)
	}
	var inner []func()
	rows := false
	for _, f := range fieldsOf(v.Type()) {
		fv := v.FieldByIndex(f.index)
		at := joinPath(path, f.name)
		doc := f.tag.Get("doc")
		switch {
		case isSection(f.typ):
			inner = append(inner, func() { referenceSection(b, fv, at, "### ", doc) })
			continue
		case isOptional(f.typ):
			inner = append(inner, func() { referenceSection(b, newSection(f.typ.Elem()), at, "### ", doc) })
			continue
		case isObjects(f.typ):
			inner = append(inner, func() { referenceSection(b, newSection(f.typ.Elem()), at+"[]", "### ", "Settings of each list item") })
		}
		if !rows {
			rows = true
			b.WriteString("\n| Setting | Default | Type | Description |\n|---|---|---|---|\n")
		}
		b.WriteString("| `" + at + "` | " + markdownCode(defaultOf(fv)) + " | " + escapeMarkdown(describeType(f, at)) + " | " + markdownDescription(doc))
		if f.tag.Get("reload") != "" {
			b.WriteString(" *Reloadable.*")
		}
		b.WriteString(" |\n")
	}
	for _, section := range inner {
		section()
	}
}

// specialValue matches the value at the start of a clause such as "auto: the listening port".
var specialValue = regexp.MustCompile(`(^|[.;] )([a-z0-9_]+):`)

// markdownDescription renders a doc tag as Markdown, with its special values as code.
func markdownDescription(doc string) string {
	text := specialValue.ReplaceAllString(escapeMarkdown(doc), "$1`$2`:")
	return strings.ReplaceAll(text, "auto or 0:", "`auto` or `0`:") + "."
}

// escapeMarkdown keeps wildcards, angle brackets and backslashes from being rendered as markup.
var escapeMarkdown = strings.NewReplacer("*", `\*`, "<", `\<`, `\`, `\\`).Replace

func markdownCode(s string) string {
	if s == "" {
		return ""
	}
	return "`" + s + "`"
}

// defaultOf formats a default value as YAML, or returns "" if it is empty.
func defaultOf(v reflect.Value) string {
	if text := shortFlow(v); text != `""` && text != "[]" && text != "{}" {
		return text
	}
	return ""
}
