package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// shellSyntax matches a path up to the end of the first segment that a shell would expand: ~, ~user,
// $NAME or ${NAME}.
var shellSyntax = regexp.MustCompile(`^(~|(.*?/)??\$[A-Za-z_]|.*?\$\{)[^/]*`)

const notExpanded = "quorate does not expand ~ or environment variables in paths"

// checkLiteralPath rejects a path that relies on shell expansion, and reports whether the path can
// be used. If a file with the unexpanded name exists, the path causes only a warning, because a
// replica may already store its data there.
func (l *loader) checkLiteralPath(key, name string) bool {
	prefix := shellSyntax.FindString(name)
	if prefix == "" {
		return true
	}
	if _, err := os.Lstat(prefix); !errors.Is(err, fs.ErrNotExist) {
		l.warn(key, notExpanded+": using the existing path with this literal name")
		return true
	}
	l.addError(key, notExpanded, "specify an absolute path")
	return false
}

// canonicalOutput returns the name of a standard stream in lower case, and any other output unchanged.
func canonicalOutput(name string) string {
	if lower := strings.ToLower(name); lower == "stdout" || lower == "stderr" {
		return lower
	}
	return name
}

// looksLikeKeyword reports whether a log output was probably not meant as a file name. Examples are
// another server's keyword ("syslog"), a pipe ("|command") and a misspelled "stdout".
func looksLikeKeyword(name string) bool {
	word, _, _ := strings.Cut(strings.ToLower(strings.Map(asciiEquivalent, name)), ":")
	word = strings.NewReplacer(".", "", ",", "", ";", "", "-", "", "_", "", " ", "").Replace(word)
	return strings.HasPrefix(name, "|") ||
		slices.Contains([]string{"", "stdout", "stderr", "console", "syslog", "journal", "journald", "off", "none", "null", "false"}, word)
}

// checkOutputs validates the data directory and the log destinations.
func (l *loader) checkOutputs() {
	c := l.cfg
	l.checkLiteralPath("replica.data_dir", c.Replica.DataDir)
	if info, err := os.Stat(c.Replica.DataDir); err == nil && !info.IsDir() {
		l.addError("replica.data_dir", "is not a directory", "")
	}
	l.checkLogOutput("log.output", c.Log.Output)
	if c.AccessLog.Enabled {
		l.checkLogOutput("access_log.output", c.AccessLog.Output)
	}
	if format := c.AccessLog.Format; !isStructuredLog(format) && len(c.AccessLog.Fields) > 0 && !l.hasError("access_log.format") {
		l.addError("access_log.fields", "applies only to the json and text formats: the fields of "+format+" are fixed", "")
	}
}

// checkLogOutput checks the destination of a log. A missing directory below /var/log is normal, because
// systemd creates it when the service starts.
func (l *loader) checkLogOutput(key, name string) {
	if name == "stdout" || name == "stderr" || !l.checkLiteralPath(key, name) {
		return
	}
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		l.addError(key, "is a directory: specify a file", "")
	} else if looksLikeKeyword(name) {
		l.warn(key, "is used as a file name: the only special values are stdout and stderr")
	} else if _, err := os.Stat(filepath.Dir(name)); errors.Is(err, fs.ErrNotExist) && !l.noFiles && !strings.HasPrefix(name, "/var/log/") {
		l.warn(key, "the parent directory does not exist")
	}
}
