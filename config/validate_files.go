package config

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/textfile"
)

// checkFile validates the file that a key refers to, according to the key's "file" tag. A "ca" file
// must contain certificates, and a "secret" file must not be empty or world-writable. The contents
// of a "plain" file are validated by checkPair, and those of a "crl" file or a "dir" by
// checkClientAuth.
func (l *loader) checkFile(path, name, kind string) {
	if kind == "crl" || kind == "dir" {
		if !l.checkLiteralPath(path, name) {
			return
		}
		if info, err := os.Stat(name); err != nil {
			l.addReadError(path, err)
		} else if kind == "dir" && !info.IsDir() {
			l.addError(path, "is not a directory", "")
		} else if kind == "crl" && !info.Mode().IsRegular() {
			l.addError(path, "is not a regular file", "for a directory, use client_crl_dir")
		}
		return
	}
	info, text := l.readFile(path, name)
	if info == nil {
		return
	}
	text = textfile.Decode(text)
	switch kind {
	case "ca":
		_, err := certfile.Pool(name)
		l.addPEMError(path, err)
		if !strings.HasSuffix(path, ".client_ca_file") && bytes.Contains(text, []byte("BEGIN X509 CRL")) {
			l.warn(path, "contains a CRL, which is ignored: revocation is checked only for client certificates")
		}
	case "secret":
		if len(bytes.TrimSpace(text)) == 0 {
			l.addError(path, "is empty", "")
		}
		if mode, err := fsutil.Permissions(name); err != nil {
			l.addReadError(path, err)
		} else if mode&0o002 != 0 {
			l.addError(path, "is world-writable", "run: "+fsutil.RestrictCommand(name))
		} else if mode&0o004 != 0 {
			l.warn(path, "is world-readable; run: "+fsutil.RestrictCommand(name))
		}
	}
}

// readFile reads the file that the key at path refers to. On failure, it adds an error and returns
// a nil info.
func (l *loader) readFile(path, name string) (info os.FileInfo, text []byte) {
	if !l.checkLiteralPath(path, name) {
		return nil, nil
	}
	info, err := os.Stat(name)
	if err == nil && !info.Mode().IsRegular() {
		l.addError(path, "is not a regular file", "")
		return nil, nil
	}
	if err == nil {
		text, err = textfile.Read(name, textfile.MaxSize)
	}
	if err != nil {
		l.addReadError(path, err)
		return nil, nil
	}
	return info, text
}

// readPages moves the contents of error_page_files into error_pages, after which the files are no
// longer needed.
func (l *loader) readPages() {
	for i := range l.cfg.Shared.Rules {
		r := &l.cfg.Shared.Rules[i]
		for _, status := range slices.Sorted(maps.Keys(r.ErrorPageFiles)) {
			l.readPage(r, indexPath("shared.rules", i), status)
		}
		r.ErrorPageFiles = nil
	}
}

func (l *loader) readPage(r *Rule, rule, status string) {
	key := joinPath(rule, "error_page_files."+status)
	if l.size.exceeded() != "" {
		l.bad.set(key, position{}) // report no further error: the page that first exceeded the size limit has one
		return
	}
	if l.sent {
		l.addError(key, "files cannot be referenced in an API request", "send the contents in error_pages instead")
		return
	}
	if broken := checkText("error_status", status); broken != "" {
		l.addError(key, "the key "+broken, "")
		return
	}
	if _, both := r.ErrorPages[status]; both {
		l.addError(key, "status "+status+" is also defined in error_pages", "")
		return
	}
	info, text := l.readFile(key, r.ErrorPageFiles[status])
	if info == nil {
		return
	}
	text, err := textfile.Clean(text)
	if err != nil {
		l.addError(key, err.Error(), "")
		return
	}
	l.size.bytes += len(text)
	if l.size.exceeded() != "" {
		l.addError(key, "with its error page files, the configuration exceeds the limit of "+l.size.exceeded(), adviceOnRepetition)
		return
	}
	if broken := checkText("page", string(text)); broken != "" {
		l.addError(key, broken, "")
		return
	}
	if r.ErrorPages == nil {
		r.ErrorPages = map[string]string{}
	}
	r.ErrorPages[status] = string(text)
	pages, at := joinPath(rule, "error_pages"), l.cfg.positions.find(key)
	if l.cfg.positions.get(pages) == nil {
		l.cfg.positions.set(pages, at)
	}
	l.cfg.positions.set(joinPath(pages, status), at)
}

// addReadError adds the error of the file that the key at path names.
func (l *loader) addReadError(path string, err error) {
	earlier := len(l.errs.List)
	l.addError(path, unwrapPathError(err).Error(), "")
	if len(l.errs.List) > earlier {
		l.errs.List[earlier].IsDenied = errors.Is(err, syscall.EACCES)
	}
}

// addPEMError adds err, an error from package certfile, for the key at path. It does nothing if err
// is nil.
func (l *loader) addPEMError(path string, err error) {
	if bad, ok := errors.AsType[*certfile.PEMError](err); ok {
		l.addError(path, bad.Problem, bad.Advice)
	} else if err != nil {
		l.addReadError(path, err)
	}
}
