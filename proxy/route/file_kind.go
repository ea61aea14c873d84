package route

import "strings"

// A FileKind is a kind of file that pages refer to, and that a build often names by its content.
type FileKind uint8

// The kinds of files. A path of any other kind has NoFile.
const (
	NoFile FileKind = iota
	Script
	StyleSheet
	Font
	Image
)

// FileKindOf returns the kind of file that a path names, by its extension.
func FileKindOf(path string) FileKind {
	end := path[max(0, len(path)-len(".woff2")):]
	if strings.IndexByte(end, '.') < 0 { // faster than the search from the end
		return NoFile
	}
	switch _, extension, _ := strings.CutLast(end, "."); extension {
	case "js", "mjs", "wasm":
		return Script
	case "css":
		return StyleSheet
	case "woff", "woff2", "ttf", "otf":
		return Font
	case "png", "jpg", "jpeg", "gif", "svg", "ico", "webp", "avif":
		return Image
	}
	return NoFile
}
