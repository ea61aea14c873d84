//go:build !linux

package logstore

func limitMemory(int64) {}
