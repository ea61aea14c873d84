// Command quorate runs a replica of the load balancer and provides the tools to operate a cluster.
package main

import (
	"os"

	"github.com/quorate/quorate/cmd/quorate/app/cli"
)

// The Makefile and the Dockerfile set these with the linker's -X flag.
var (
	version  = "dev"
	revision = ""
)

func main() { os.Exit(cli.Main(version, revision)) }
