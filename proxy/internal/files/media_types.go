package files

import (
	"path"
	"strings"
)

// mediaTypeOf returns the media type for a file name. Package mime is not used, because it reads the
// host's tables, so replicas could disagree. The content is not examined, because an upload that looks
// like HTML would then run scripts in the site's origin.
func mediaTypeOf(name string) string {
	if t, ok := mediaTypes[strings.ToLower(path.Ext(name))]; ok {
		return t
	}
	return "application/octet-stream"
}

// contentCodingOf returns the coding that the media type of a file name does not imply, or "".
// Browsers display a compressed SVG file only if the response declares its coding.
func contentCodingOf(name string) string {
	if strings.EqualFold(path.Ext(name), ".svgz") {
		return "gzip"
	}
	return ""
}

// mediaTypes maps extensions to media types. HTML and CSS have no charset parameter, because it would
// override the encoding that the document declares.
var mediaTypes = map[string]string{
	".css":  "text/css",
	".csv":  "text/csv; charset=utf-8",
	".htm":  "text/html",
	".html": "text/html",
	".ics":  "text/calendar; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".md":   "text/markdown; charset=utf-8",
	".mjs":  "text/javascript; charset=utf-8",
	".txt":  "text/plain; charset=utf-8",
	".vtt":  "text/vtt; charset=utf-8",

	".atom":        "application/atom+xml",
	".json":        "application/json",
	".jsonld":      "application/ld+json",
	".map":         "application/json",
	".rss":         "application/rss+xml",
	".wasm":        "application/wasm",
	".webmanifest": "application/manifest+json",
	".wsdl":        "application/wsdl+xml",
	".xhtml":       "application/xhtml+xml",
	".xml":         "application/xml",
	".xsd":         "application/xml",
	".xsl":         "application/xslt+xml",
	".xslt":        "application/xslt+xml",
	".yaml":        "application/yaml",
	".yml":         "application/yaml",

	".apng": "image/apng",
	".avif": "image/avif",
	".bmp":  "image/bmp",
	".gif":  "image/gif",
	".ico":  "image/vnd.microsoft.icon",
	".jpeg": "image/jpeg",
	".jpg":  "image/jpeg",
	".jxl":  "image/jxl",
	".png":  "image/png",
	".svg":  "image/svg+xml",
	".svgz": "image/svg+xml",
	".tif":  "image/tiff",
	".tiff": "image/tiff",
	".webp": "image/webp",

	".eot":   "application/vnd.ms-fontobject",
	".otf":   "font/otf",
	".ttf":   "font/ttf",
	".woff":  "font/woff",
	".woff2": "font/woff2",

	".flac": "audio/flac",
	".m3u8": "application/vnd.apple.mpegurl",
	".m4a":  "audio/mp4",
	".m4v":  "video/mp4",
	".mov":  "video/quicktime",
	".mp3":  "audio/mpeg",
	".mp4":  "video/mp4",
	".mpd":  "application/dash+xml",
	".ogg":  "audio/ogg",
	".ogv":  "video/ogg",
	".ts":   "video/mp2t",
	".wav":  "audio/wav",
	".webm": "video/webm",

	".doc":  "application/msword",
	".docx": "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
	".epub": "application/epub+zip",
	".odp":  "application/vnd.oasis.opendocument.presentation",
	".ods":  "application/vnd.oasis.opendocument.spreadsheet",
	".odt":  "application/vnd.oasis.opendocument.text",
	".pdf":  "application/pdf",
	".ppt":  "application/vnd.ms-powerpoint",
	".pptx": "application/vnd.openxmlformats-officedocument.presentationml.presentation",
	".rtf":  "application/rtf",
	".xls":  "application/vnd.ms-excel",
	".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",

	".apk":  "application/vnd.android.package-archive",
	".cer":  "application/pkix-cert",
	".crl":  "application/pkix-crl",
	".crt":  "application/x-x509-ca-cert",
	".gz":   "application/gzip",
	".jar":  "application/java-archive",
	".jnlp": "application/x-java-jnlp-file",
	".tar":  "application/x-tar",
	".zip":  "application/zip",
	".zst":  "application/zstd",
}
