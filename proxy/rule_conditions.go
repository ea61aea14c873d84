package proxy

import (
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
)

// NextHeader implements route.Headers. Host is the host that routing uses, which an absolute
// request target or :authority can supply instead of the header.
func (x *exchange) NextHeader(name string, at int) (value string, next int) {
	if strings.EqualFold(name, "Host") {
		if at > 0 || x.req.Host.Len() == 0 {
			return "", 0
		}
		return bytesconv.UnsafeString(x.req.Host.Of(x.clientBuf)), 1
	}
	for ; at < len(x.req.Fields); at++ {
		if f := &x.req.Fields[at]; f.Name.Len() == len(name) && strings.EqualFold(bytesconv.UnsafeString(f.Name.Of(x.clientBuf)), name) {
			return bytesconv.UnsafeString(f.Value.Of(x.clientBuf)), at + 1
		}
	}
	return "", 0
}
