package server

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func TestDetachedTaskReturnsItsError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := runDetached(t.Context(), func(context.Context) error { return errors.New("disk full") })
		wantError(t, err, "disk full")
	})
}
