//go:build !race

package testenv

// Race reports whether the race detector is enabled. It slows tests down and makes sync.Pool drop
// items, so allocation counts are not meaningful.
const Race = false
