package localconfig

import (
	"crypto/tls"
	"strconv"
)

func TLSVersion(v string) uint16 {
	if v == "1.3" {
		return tls.VersionTLS13
	}
	return tls.VersionTLS12
}

func ListenerKey(section string, i int) string {
	return section + ".listeners[" + strconv.Itoa(i) + "]"
}
