//go:build !linux

package main

import (
	"fmt"
	"os"
)

func main() {
	fmt.Fprintln(os.Stderr, "bench: requires Linux (/proc and epoll)")
	os.Exit(2)
}
