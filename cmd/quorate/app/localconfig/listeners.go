package localconfig

import (
	"crypto/tls"
	"strconv"
)

// TLSVersion converts a min_version setting to the constant of crypto/tls.
func TLSVersion(v string) uint16 {
	if v == "1.3" {
		return tls.VersionTLS13
	}
	return tls.VersionTLS12
}

// ListenerKey returns the configuration key of a listener, such as traffic.listeners[0].
func ListenerKey(section string, i int) string {
	return section + ".listeners[" + strconv.Itoa(i) + "]"
}
