package allowdir

import (
	"errors"
	"regexp"
	"strings"
)

var errServletSource = errors.New("WEB-INF, META-INF and JSP files are not served; to publish a directory below the first two, make it the root")

// jspName matches the names of JSP files, and of their compressed copies and backups.
var jspName = regexp.MustCompile(`(?i)\.jsp[xf]?([^a-z][^/]*)?$`)

// assetName matches the names of files that are only named after a JSP file, such as login.jsp.css.
var assetName = regexp.MustCompile(`(?i)\.(css|js|map|html|png|gif|jpe?g|svg)(\.(gz|br|zst))?$`)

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
