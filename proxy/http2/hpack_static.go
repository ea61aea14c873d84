package http2

import "github.com/quorate/quorate/internal/bytesconv"

// staticTable is the HPACK static table (RFC 7541, appendix A). Indexes start at 1.
var staticTable = [...]struct{ name, value string }{
	1:  {":authority", ""},
	2:  {":method", "GET"},
	3:  {":method", "POST"},
	4:  {":path", "/"},
	5:  {":path", "/index.html"},
	6:  {":scheme", "http"},
	7:  {":scheme", "https"},
	8:  {":status", "200"},
	9:  {":status", "204"},
	10: {":status", "206"},
	11: {":status", "304"},
	12: {":status", "400"},
	13: {":status", "404"},
	14: {":status", "500"},
	15: {"accept-charset", ""},
	16: {"accept-encoding", "gzip, deflate"},
	17: {"accept-language", ""},
	18: {"accept-ranges", ""},
	19: {"accept", ""},
	20: {"access-control-allow-origin", ""},
	21: {"age", ""},
	22: {"allow", ""},
	23: {"authorization", ""},
	24: {"cache-control", ""},
	25: {"content-disposition", ""},
	26: {"content-encoding", ""},
	27: {"content-language", ""},
	28: {"content-length", ""},
	29: {"content-location", ""},
	30: {"content-range", ""},
	31: {"content-type", ""},
	32: {"cookie", ""},
	33: {"date", ""},
	34: {"etag", ""},
	35: {"expect", ""},
	36: {"expires", ""},
	37: {"from", ""},
	38: {"host", ""},
	39: {"if-match", ""},
	40: {"if-modified-since", ""},
	41: {"if-none-match", ""},
	42: {"if-range", ""},
	43: {"if-unmodified-since", ""},
	44: {"last-modified", ""},
	45: {"link", ""},
	46: {"location", ""},
	47: {"max-forwards", ""},
	48: {"proxy-authenticate", ""},
	49: {"proxy-authorization", ""},
	50: {"range", ""},
	51: {"referer", ""},
	52: {"refresh", ""},
	53: {"retry-after", ""},
	54: {"server", ""},
	55: {"set-cookie", ""},
	56: {"strict-transport-security", ""},
	57: {"transfer-encoding", ""},
	58: {"user-agent", ""},
	59: {"vary", ""},
	60: {"via", ""},
	61: {"www-authenticate", ""},
}

// staticNameIndex returns the index of a field name in staticTable, ignoring case, or 0.
func staticNameIndex(name []byte) int {
	if len(name) == 0 {
		return 0
	}
	i := staticNames[staticNameHash(name)]
	if !bytesconv.EqualLower(name, staticTable[i].name) {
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
		indexes[staticNameHash([]byte(staticTable[i].name))] = byte(i)
	}
	return indexes
}()
