// Package childproc starts, suspends and stops child processes on all platforms.
package childproc
