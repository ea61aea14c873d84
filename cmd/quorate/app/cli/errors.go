package cli

import (
	"errors"

	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/raftnode"
)

func exitCode(err error) int {
	var e exit.Code
	var u exit.UsageError
	var c localconfig.Error
	switch {
	case err == nil:
		return 0
	case errors.As(err, &e):
		return int(e)
	case errors.As(err, &u), errors.As(err, &c):
		return 2
	case errors.Is(err, raftnode.ErrNotFinalized): // a service manager must not try again
		return 2
	}
	return 1
}
