//go:build check

// Package grpc tests gRPC with grpc-java, grpcio and grpcurl, and HTTP/2 to real Tomcat and WildFly
// servers. Run it with `make suite NAME=check-grpc`.
package grpc

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
