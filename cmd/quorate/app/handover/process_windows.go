package handover

import (
	"errors"
	"os"
	"syscall"
)

// Notify does nothing, because Windows has no such signal.
func Notify(chan<- os.Signal) {}

// Obstacle returns why this process cannot be replaced.
func Obstacle(bool) error {
	return errors.New("a replica on Windows cannot restart in place: use Restart-Service, one replica at a time")
}

func socketPair() (first, second *os.File, err error) { return nil, nil, errors.ErrUnsupported }

func duplicate(syscall.Conn) (*os.File, error) { return nil, errors.ErrUnsupported }

func siblingAttributes() *syscall.SysProcAttr { return nil }
