//go:build !linux

package testenv

import "testing"

func reserveAddress(testing.TB) string { return "127.0.0.1:0" }
