package http2

// static is the static table of HPACK (RFC 7541, appendix A), from 1 on.
var static = [...]struct{ name, value []byte }{
	1:  field(":authority", ""),
	2:  field(":method", "GET"),
	3:  field(":method", "POST"),
	4:  field(":path", "/"),
	5:  field(":path", "/index.html"),
	6:  field(":scheme", "http"),
	7:  field(":scheme", "https"),
	8:  field(":status", "200"),
	9:  field(":status", "204"),
	10: field(":status", "206"),
	11: field(":status", "304"),
	12: field(":status", "400"),
	13: field(":status", "404"),
	14: field(":status", "500"),
	15: field("accept-charset", ""),
	16: field("accept-encoding", "gzip, deflate"),
	17: field("accept-language", ""),
	18: field("accept-ranges", ""),
	19: field("accept", ""),
	20: field("access-control-allow-origin", ""),
	21: field("age", ""),
	22: field("allow", ""),
	23: field("authorization", ""),
	24: field("cache-control", ""),
	25: field("content-disposition", ""),
	26: field("content-encoding", ""),
	27: field("content-language", ""),
	28: field("content-length", ""),
	29: field("content-location", ""),
	30: field("content-range", ""),
	31: field("content-type", ""),
	32: field("cookie", ""),
	33: field("date", ""),
	34: field("etag", ""),
	35: field("expect", ""),
	36: field("expires", ""),
	37: field("from", ""),
	38: field("host", ""),
	39: field("if-match", ""),
	40: field("if-modified-since", ""),
	41: field("if-none-match", ""),
	42: field("if-range", ""),
	43: field("if-unmodified-since", ""),
	44: field("last-modified", ""),
	45: field("link", ""),
	46: field("location", ""),
	47: field("max-forwards", ""),
	48: field("proxy-authenticate", ""),
	49: field("proxy-authorization", ""),
	50: field("range", ""),
	51: field("referer", ""),
	52: field("refresh", ""),
	53: field("retry-after", ""),
	54: field("server", ""),
	55: field("set-cookie", ""),
	56: field("strict-transport-security", ""),
	57: field("transfer-encoding", ""),
	58: field("user-agent", ""),
	59: field("vary", ""),
	60: field("via", ""),
	61: field("www-authenticate", ""),
}

func field(name, value string) struct{ name, value []byte } {
	return struct{ name, value []byte }{[]byte(name), []byte(value)}
}

// names are the places in static of the names that answers have.
var names = index()

func index() map[string]byte {
	m := make(map[string]byte, len(static))
	for i := len(static) - 1; i > 14; i-- { // before that there are pseudo-headers
		m[string(static[i].name)] = byte(i)
	}
	return m
}
