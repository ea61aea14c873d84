// Package syncutil waits for a time that a context can cut short.
package syncutil

import (
	"context"
	"time"
)

// For returns nil after d, or ctx's error as soon as ctx ends.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
