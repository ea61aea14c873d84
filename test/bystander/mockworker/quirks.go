package mockworker

import (
	"encoding/base64"
	"net/url"
	"strings"

	"golang.org/x/net/http2/hpack"
)

// Quirks describes how a server treats an HTTP/2 connection.
type Quirks struct {
	announcedHeaderBytes uint32 // SETTINGS_MAX_HEADER_LIST_SIZE; 0 if there is none
	maxHeaderBytes       int    // larger headers or trailers close the connection
	maxResets            int    // more resets close the connection; 0 if there is no limit
	decodesTarget        bool   // invalid percent-encoding closes the connection
	decodesMetadata      bool   // invalid base64 in binary metadata closes the connection
	losesHeaders         bool   // response headers can change the compression state without being sent
	withholdsWindow      bool   // an unread body occupies the connection's flow-control window
}

// ServletContainer combines the quirks of Tomcat and Undertow.
var ServletContainer = Quirks{maxHeaderBytes: 16 << 10, maxResets: 200, decodesTarget: true, losesHeaders: true, withholdsWindow: true}

// GRPCJava has the quirks of grpc-java.
var GRPCJava = Quirks{announcedHeaderBytes: 8 << 10, maxHeaderBytes: 10 << 10, decodesMetadata: true}

// closesConnection reports whether the server closes the connection for these headers or trailers.
func (q Quirks) closesConnection(fields []hpack.HeaderField) bool {
	size := 0
	for _, f := range fields {
		var err error
		switch {
		case q.decodesTarget && f.Name == ":path":
			_, err = url.PathUnescape(f.Value)
		case q.decodesMetadata && strings.HasSuffix(f.Name, "-bin"):
			_, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(f.Value, "="))
		}
		size += len(f.Name) + len(f.Value)
		if err != nil || size > q.maxHeaderBytes {
			return true
		}
	}
	return false
}
