package allowdir

import (
	"errors"
	"path"
	"slices"
	"strings"
)

var errServletSource = errors.New("WEB-INF, META-INF and JSP files are not served; to publish a directory below the first two, make it the root")

// copySuffixes end the names of compressed copies and backups.
var copySuffixes = []string{".gz", ".br", ".zst", ".bak", ".orig", "~"}

// isServletSource reports whether a servlet container would never send the file with this slash-separated
// name, or the file of which it is a copy. An unpacked application keeps its code and passwords there.
func isServletSource(name string) bool {
	for segment := range strings.SplitSeq(name, "/") {
		if strings.EqualFold(segment, "WEB-INF") || strings.EqualFold(segment, "META-INF") {
			return true
		}
	}
	original := strings.ToLower(path.Base(name))
	for _, suffix := range copySuffixes {
		original = strings.TrimSuffix(original, suffix)
	}
	return slices.Contains([]string{".jsp", ".jspx", ".jspf"}, path.Ext(original))
}
