//go:build profile

package cli

import (
	"fmt"
	"net"
	"net/http"
	_ "net/http/pprof"
	"os"
)

// With the build tag `profile`, the binary serves net/http/pprof at the address in $PROFILE. `make
// profile` uses this.
func init() {
	l, err := net.Listen("tcp", os.Getenv("PROFILE"))
	if err != nil {
		fmt.Fprintln(os.Stderr, "PROFILE:", err)
		os.Exit(1)
	}
	go http.Serve(l, nil)
}
