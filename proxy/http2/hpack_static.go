package http2

import "github.com/quorate/quorate/internal/base/bytesconv"

// staticTable is the HPACK static table (RFC 7541, appendix A). Indexes start at 1.
var staticTable = [...]struct{ name, value []byte }{
	1:  staticEntry(":authority", ""),
	2:  staticEntry(":method", "GET"),
	3:  staticEntry(":method", "POST"),
	4:  staticEntry(":path", "/"),
	5:  staticEntry(":path", "/index.html"),
	6:  staticEntry(":scheme", "http"),
	7:  staticEntry(":scheme", "https"),
	8:  staticEntry(":status", "200"),
	9:  staticEntry(":status", "204"),
	10: staticEntry(":status", "206"),
	11: staticEntry(":status", "304"),
	12: staticEntry(":status", "400"),
	13: staticEntry(":status", "404"),
	14: staticEntry(":status", "500"),
	15: staticEntry("accept-charset", ""),
	16: staticEntry("accept-encoding", "gzip, deflate"),
	17: staticEntry("accept-language", ""),
	18: staticEntry("accept-ranges", ""),
	19: staticEntry("accept", ""),
	20: staticEntry("access-control-allow-origin", ""),
	21: staticEntry("age", ""),
	22: staticEntry("allow", ""),
	23: staticEntry("authorization", ""),
	24: staticEntry("cache-control", ""),
	25: staticEntry("content-disposition", ""),
	26: staticEntry("content-encoding", ""),
	27: staticEntry("content-language", ""),
	28: staticEntry("content-length", ""),
	29: staticEntry("content-location", ""),
	30: staticEntry("content-range", ""),
	31: staticEntry("content-type", ""),
	32: staticEntry("cookie", ""),
	33: staticEntry("date", ""),
	34: staticEntry("etag", ""),
	35: staticEntry("expect", ""),
	36: staticEntry("expires", ""),
	37: staticEntry("from", ""),
	38: staticEntry("host", ""),
	39: staticEntry("if-match", ""),
	40: staticEntry("if-modified-since", ""),
	41: staticEntry("if-none-match", ""),
	42: staticEntry("if-range", ""),
	43: staticEntry("if-unmodified-since", ""),
	44: staticEntry("last-modified", ""),
	45: staticEntry("link", ""),
	46: staticEntry("location", ""),
	47: staticEntry("max-forwards", ""),
	48: staticEntry("proxy-authenticate", ""),
	49: staticEntry("proxy-authorization", ""),
	50: staticEntry("range", ""),
	51: staticEntry("referer", ""),
	52: staticEntry("refresh", ""),
	53: staticEntry("retry-after", ""),
	54: staticEntry("server", ""),
	55: staticEntry("set-cookie", ""),
	56: staticEntry("strict-transport-security", ""),
	57: staticEntry("transfer-encoding", ""),
	58: staticEntry("user-agent", ""),
	59: staticEntry("vary", ""),
	60: staticEntry("via", ""),
	61: staticEntry("www-authenticate", ""),
}

func staticEntry(name, value string) struct{ name, value []byte } {
	return struct{ name, value []byte }{[]byte(name), []byte(value)}
}

// staticNameIndex returns the index of a field name in staticTable, ignoring case, or 0.
func staticNameIndex(name []byte) int {
	if len(name) == 0 {
		return 0
	}
	i := staticNames[staticNameHash(name)]
	if !bytesconv.EqualLower(name, bytesconv.UnsafeString(staticTable[i].name)) {
		return 0
	}
	return int(i)
}

// staticNameHash differs for all names in staticTable, and does not depend on their case.
func staticNameHash(name []byte) byte {
	return byte(len(name))*5 + (name[0]|0x20)*76 + (name[len(name)-1] | 0x20)
}

var staticNames = func() (indexes [256]byte) {
	for i := 15; i < len(staticTable); i++ { // entries 1 to 14 are pseudo-headers
		indexes[staticNameHash(staticTable[i].name)] = byte(i)
	}
	return indexes
}()
