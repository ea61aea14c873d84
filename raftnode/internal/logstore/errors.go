package logstore

import "errors"

var (
	// ErrDamaged: the disk returned something else than was written.
	ErrDamaged = errors.New("damaged")

	// ErrInUse: another process has the data directory.
	ErrInUse = errors.New("in use")

	// ErrUnwritable: the log cannot be written, because the disk is full, for example. The
	// replica applies nothing until it can be, and takes no command.
	ErrUnwritable = errors.New("the Raft log cannot be written")
)
