package migrate

import (
	"bytes"
	"errors"
	"regexp"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// format identifies the syntax of an input file.
type format byte

const (
	formatHTTPD     format = iota
	formatXML              // WildFly XML
	formatScript           // jboss-cli script
	formatJKWorkers        // mod_jk's workers.properties
	formatJKMounts         // mod_jk's uriworkermap.properties
)

var (
	scriptLine = regexp.MustCompile(`(?m)^[ \t]*(/(subsystem|profile|socket-binding-group|interface|system-property|server-group|host)=|embed-(server|host-controller)\b)`)
	workerLine = regexp.MustCompile(`(?m)^[ \t]*worker\.[\w.-]+[ \t]*=`)
	mountLine  = regexp.MustCompile(`(?m)^[ \t]*[!-]*[/*][^\s=]*[ \t]*=[ \t]*[\w*]`)
)

// unsupportedFormats recognizes files that users might pass by mistake, so that the error can
// identify them.
var unsupportedFormats = []struct {
	mark *regexp.Regexp
	what string
}{
	{regexp.MustCompile(`(?m)^-----BEGIN `), "a PEM key or certificate"},
	{regexp.MustCompile(`(?i)^\s*<(!doctype )?html`), "a web page"},
	{regexp.MustCompile(`^#!`), "a script"},
	{regexp.MustCompile(`(?m)^\s*reverse_proxy\s`), "a Caddy configuration"},
	{regexp.MustCompile(`(?m)^\s*((server|http|events|stream|upstream\s+\S+|location\s+\S.*)\s*\{|proxy_pass\s.*;)`), "an nginx configuration"},
	{regexp.MustCompile(`(?m)^((global|defaults)\s*(#.*)?$|(frontend|backend)\s+\S+)`), "an HAProxy configuration"},
	{regexp.MustCompile(`^\S+ \S+ \S+ \[\d+/\w+/\d{4}`), "an access log"},
	{regexp.MustCompile(`(?m)^(replica|mcmp|traffic|shared|upstream):\s*(#.*)?$`), "a quorate configuration already"},
	{regexp.MustCompile(`^\s*[{[]\s*["{\[\]}]`), "JSON"},
	{regexp.MustCompile(`(?m)^\[[\w.-]+\]\s*$`), "an INI or TOML file"},
	{regexp.MustCompile(`(?m)^(---|[\w.-]+:(\s.*)?)$`), "YAML"},
	{regexp.MustCompile(`(?m)^\s*(export\s+)?[A-Z_][A-Z0-9_]*=`), "an environment file: pass it with --env-file"},
	{regexp.MustCompile(`(?m)^\s*[\w-]+(\.[\w-]+)+\s*=`), "a properties file"},
}

// detectFormat determines the format of a file from its first 64 KiB. If the format is not
// supported, the error describes what the file appears to be.
func detectFormat(text []byte) (format, error) {
	head := text[:min(len(text), 64<<10)]
	if len(bytes.TrimSpace(head)) == 0 {
		return 0, errors.New("is empty")
	}
	if source.IsXML(head) {
		return formatXML, nil
	}
	// Strip comments, which could match any of the patterns.
	var b strings.Builder
	for _, l := range source.Lines(head) {
		b.WriteString(l.Text + "\n")
	}
	content := b.String()
	if strings.HasPrefix(string(head), "#!") && !scriptLine.MatchString(content) {
		content = string(head)
	}
	switch {
	case scriptLine.MatchString(content):
		return formatScript, nil
	case workerLine.MatchString(content):
		return formatJKWorkers, nil
	case mountLine.MatchString(content) && !strings.Contains(content, "<"):
		return formatJKMounts, nil
	}
	for _, s := range unsupportedFormats {
		if s.mark.MatchString(content) {
			return 0, errors.New("appears to be " + s.what + ". " + source.SupportedInputs)
		}
	}
	return formatHTTPD, nil
}
