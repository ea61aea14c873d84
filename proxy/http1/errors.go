package http1

// An Error describes why a message was rejected and gives the status code for the client. The
// connection must be closed afterwards.
type Error struct {
	Status int
	Reason string // for the log; contains no text from the message
}

func (e *Error) Error() string { return e.Reason }

// Parse errors are preallocated, so that rejecting a request does not allocate.
var (
	errControl            = &Error{400, "control character"}
	errLineEnd            = &Error{400, "bare CR or LF"}
	errEmptyLine          = &Error{400, "empty lines or a PROXY header before the request line"}
	errProxied            = &Error{400, "unexpected PROXY protocol header"}
	errTLS                = &Error{400, "TLS handshake on a plain HTTP port"}
	errMethod             = &Error{400, "invalid method"}
	errTarget             = &Error{400, "invalid character in the request target"}
	errBackslash          = &Error{400, "backslash in the path"}
	errForm               = &Error{400, "unsupported request target form"}
	errAuthority          = &Error{400, "request target does not match the Host header"}
	errAsterisk           = &Error{400, "request target * without OPTIONS"}
	errConnect            = &Error{405, "CONNECT"}
	errVersion            = &Error{400, "malformed HTTP version"}
	errVersionUnsupported = &Error{505, "HTTP version other than 1.0 or 1.1"}
	errLineLong           = &Error{414, "request line or status line too long"}
	errHeadersTooLarge    = &Error{431, "headers too large"}
	errFold               = &Error{400, "header line starts with whitespace (obsolete line folding)"}
	errName               = &Error{400, "invalid header name"}
	errNoColon            = &Error{400, "header line without a colon"}
	errNoHost             = &Error{400, "missing Host header"}
	errTwoHosts           = &Error{400, "multiple Host headers"}
	errHost               = &Error{400, "malformed Host header"}
	errLength             = &Error{400, "malformed Content-Length"}
	errLengths            = &Error{400, "multiple Content-Length headers"}
	errTwoLengths         = &Error{400, "conflicting Content-Length values"}
	errLengthAndCoding    = &Error{400, "both Content-Length and Transfer-Encoding"}
	errCoding             = &Error{400, "malformed Transfer-Encoding"}
	errCodings            = &Error{501, "multiple transfer codings"}
	errCodingInHTTP10     = &Error{400, "Transfer-Encoding in HTTP/1.0"}
	errCodingUnsupported  = &Error{501, "Transfer-Encoding other than chunked"}
	errExpect             = &Error{417, "Expect other than 100-continue"}
	errListed             = &Error{400, "too many options in the Connection header"}
	errConnField          = &Error{400, "header not allowed in HTTP/2"}
	errValue              = &Error{400, "invalid character in a header value"}
	errHTTP2Frame         = &Error{502, "malformed status line; if the worker speaks only HTTP/2, set protocol: h2 in shared.applications"}
	errStatusLine         = &Error{502, "malformed status line"}
	errChunkSize          = &Error{400, "malformed chunk size"}
	errChunkBig           = &Error{400, "chunk size too large"}
	errChunkExt           = &Error{400, "malformed chunk extension"}
	errChunkLong          = &Error{400, "chunk extension too long"}
	errChunkEnd           = &Error{400, "chunk data not followed by CRLF"}
	errOverhead           = &Error{431, "chunk extensions and trailers too large"}
)
