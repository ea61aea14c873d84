package migrate

import (
	"bytes"
	"errors"
	"regexp"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// format is what a file is written in.
type format byte

const (
	ofHTTPD   format = iota
	ofXML            // WildFly
	ofScript         // jboss-cli
	ofWorkers        // workers.properties of mod_jk
	ofMounts         // uriworkermap.properties of mod_jk
)

var (
	scriptLine = regexp.MustCompile(`(?m)^[ \t]*(/(subsystem|profile|socket-binding-group|interface|system-property|server-group|host)=|embed-(server|host-controller)\b)`)
	workerLine = regexp.MustCompile(`(?m)^[ \t]*worker\.[\w.-]+[ \t]*=`)
	mountLine  = regexp.MustCompile(`(?m)^[ \t]*[!-]*[/*][^\s=]*[ \t]*=[ \t]*[\w*]`)
)

// strange are texts that people take for a configuration of httpd.
var strange = []struct {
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

// formatOf finds out what a file is written in. An error says what it seems to be instead.
func formatOf(text []byte) (format, error) {
	head := text[:min(len(text), 64<<10)]
	if len(bytes.TrimSpace(head)) == 0 {
		return 0, errors.New("is empty")
	}
	if source.IsXML(head) {
		return ofXML, nil
	}
	// Comments may name anything.
	var b strings.Builder
	for _, l := range source.Lines(head) {
		b.WriteString(l.Text + "\n")
	}
	said := b.String()
	if strings.HasPrefix(string(head), "#!") && !scriptLine.MatchString(said) {
		said = string(head)
	}
	switch {
	case scriptLine.MatchString(said):
		return ofScript, nil
	case workerLine.MatchString(said):
		return ofWorkers, nil
	case mountLine.MatchString(said) && !strings.Contains(said, "<"):
		return ofMounts, nil
	}
	for _, s := range strange {
		if s.mark.MatchString(said) {
			return 0, errors.New("appears to be " + s.what + ". " + source.Readable)
		}
	}
	return ofHTTPD, nil
}
