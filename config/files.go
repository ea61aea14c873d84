package config

import (
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// Compression configures the compression of responses. Rules select the requests.
type Compression struct {
	MinBytes      Size           `key:"min_bytes" also:"min_length|minimum_length" default:"1KiB" max:"64KiB" doc:"Smaller responses are not compressed"`
	MediaTypes    Auto[[]string] `key:"media_types" also:"types|mime_types" doc:"Media types that are compressed. One * can stand for any text. auto: text/*, JavaScript, JSON, XML (including SVG), YAML, WebAssembly, icons, and TTF and OTF fonts"`
	GzipLevel     int            `key:"gzip_level" also:"level" default:"5" min:"1" max:"9" doc:"1 is fastest, 9 compresses best"`
	MaxConcurrent int            `key:"max_concurrent" default:"1024" doc:"Maximum number of responses that compress: true compresses as streams at the same time, at 136 KiB each. Additional responses are sent uncompressed. 0: no limit"`
}

// Cache configures the replica's store of content.
type Cache struct {
	Memory Auto[Size] `key:"memory" min:"1MiB" doc:"Beyond this limit, files are read from disk, and bodies are not compressed only once. auto: 128MiB, or a tenth of the memory limit if that is less"`
}

// Patterns returns the media types that are compressed.
func (c Compression) Patterns() []string {
	return c.MediaTypes.Or([]string{"text/*", "*+json", "*+xml", "application/json", "application/javascript", "application/x-javascript", "application/x-ndjson",
		"application/xml", "application/yaml", "application/wasm", "font/otf", "font/ttf", "image/vnd.microsoft.icon", "image/x-icon"})
}

var (
	mediaTypePattern = regexp.MustCompile(`^([a-z0-9.+-]+/[a-z0-9.+_-]+|[a-z0-9./+_-]*\*[a-z0-9.+_-]*)$`)
	// fileList finds a file name that a separator and more text follow, as in nginx's index and try_files.
	fileList = regexp.MustCompile(`\.[A-Za-z0-9]+[ ,]+(=|.*\.[A-Za-z0-9])`)
	// absolutePath matches the absolute paths of all platforms, because a rule can be written on a
	// host other than the replicas.
	absolutePath = regexp.MustCompile(`^(/|[A-Za-z]:[/\\]|\\\\)`)
)

// OwnFiles lists the files that the configuration refers to, including the configuration file and the
// logs. Rules must not give access to them.
func (c *Config) OwnFiles() []string {
	list := []string{c.file}
	for _, output := range []string{c.Log.Output, c.AccessLog.Output} {
		if output != "stdout" && output != "stderr" {
			list = append(list, output)
		}
	}
	walkLeaves(reflect.ValueOf(c).Elem(), "", func(x leaf) {
		if kind := x.tag.Get("file"); kind == "secret" || kind == "plain" { // a certificate file can contain its key
			x.eachScalar(func(_ string, v reflect.Value) { list = append(list, v.String()) })
		}
	})
	return slices.DeleteFunc(list, func(name string) bool { return name == "" })
}

// checkFileSettings validates traffic.allowed_directories and traffic.compression.
func (l *loader) checkFileSettings() {
	t := &l.cfg.Traffic
	for i, dir := range t.AllowedDirectories {
		if path := indexPath("traffic.allowed_directories", i); l.checkLiteralPath(path, dir) && !filepath.IsAbs(dir) && !strings.HasPrefix(dir, "/") { // on Windows, a path on the current drive
			l.addError(path, "must be an absolute path", "")
		}
	}
	for i, pattern := range t.Compression.MediaTypes.Value {
		if !mediaTypePattern.MatchString(pattern) {
			l.addError(indexPath("traffic.compression.media_types", i), "must be a lower-case media type without parameters, such as text/html, text/* or *+json", "")
		}
	}
}

// checkFilesAction checks the keys that belong to `action: files`.
func (l *loader) checkFilesAction(path string, r *Rule) {
	if r.Action != "files" {
		for _, key := range [][2]string{{"root", r.Root}, {"index", r.Index}, {"fallback", r.Fallback}} {
			if key[1] != "" {
				l.addError(path+"."+key[0], "requires action: files", "")
			}
		}
		if r.Precompressed {
			l.addError(path+".precompressed", "requires action: files", "to compress the responses of workers, use compress: true")
		}
		return
	}
	if r.Root == "" {
		l.addError(path+".root", "is required for action: files: specify a directory", "")
	} else if !absolutePath.MatchString(r.Root) {
		l.addError(path+".root", "must be an absolute path", "")
	}
	if r.Index != "" && (strings.Contains(r.Index, "/") || !isServablePath("/"+r.Index)) {
		l.addError(path+".index", "must be a file name such as index.html, without a slash or a leading dot", "")
	} else if fileList.MatchString(r.Index) { // only a warning, because a file can have such a name
		l.warn(path+".index", "is taken as the name of one file; index cannot list alternatives")
	}
	if r.Fallback != "" && r.Fallback != "workers" && !isServablePath(r.Fallback) {
		l.addError(path+".fallback", "must be workers, or the path of a file below the root, such as /index.html", "")
	} else if fileList.MatchString(r.Fallback) {
		l.warn(path+".fallback", "is taken as the path of one file; fallback cannot list alternatives")
	}
}

func isServablePath(s string) bool {
	if checkText("whole_path", s) != "" {
		return false
	}
	isDirectory := strings.HasSuffix(s, "/")
	hasParameters := strings.Contains(s, ";")
	isHidden := strings.Contains(strings.ReplaceAll(s, "/.well-known/", "/"), "/.")
	return !isDirectory && !hasParameters && !isHidden
}

// allowsDirectory reports whether a path, as it is written, lies under traffic.allowed_directories.
func (c *Config) allowsDirectory(name string) bool {
	return slices.ContainsFunc(c.Traffic.AllowedDirectories, func(dir string) bool {
		rest, err := filepath.Rel(dir, name)
		return err == nil && filepath.IsLocal(rest)
	})
}
