package allowdir

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

var errServletSource = errors.New("WEB-INF, META-INF and JSP files are not served; to publish a directory below the first two, make it the root")

// jspName matches the names of JSP files, and of their compressed copies and backups.
var jspName = regexp.MustCompile(`(?i)\.jsp[xf]?([^a-z][^/]*)?$`)

// assetName matches the names of files that are only named after a JSP file, such as login.jsp.css.
var assetName = regexp.MustCompile(`(?i)\.(css|js|map|html|png|gif|jpe?g|svg)(\.(gz|br|zst))?$`)

var errPageSource = errors.New("XHTML and PHP files are not served from a directory that has WEB-INF, because they are source code there")

// pageName matches the names of the other pages that a servlet container can run, and of their copies.
var pageName = regexp.MustCompile(`(?i)\.(xhtml|php)([^a-z][^/]*)?$`)

// isPageSource reports whether a file below root is a page of an unpacked application, such as a Facelet.
// Elsewhere, an XHTML file is an ordinary document.
func isPageSource(root, name string) bool {
	if !pageName.MatchString(name) || assetName.MatchString(name) {
		return false
	}
	for dir := path.Dir(name); ; dir = path.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(root, dir, "WEB-INF")); err == nil {
			return true
		}
		if dir == path.Dir(dir) {
			return false
		}
	}
}

// isServletSource reports whether a servlet container would never send the file with this slash-separated
// name, or the file of which it is a copy. An unpacked application keeps its code and passwords there.
func isServletSource(name string) bool {
	for segment := range strings.SplitSeq(name, "/") {
		if strings.EqualFold(segment, "WEB-INF") || strings.EqualFold(segment, "META-INF") {
			return true
		}
	}
	return jspName.MatchString(name) && !assetName.MatchString(name)
}
