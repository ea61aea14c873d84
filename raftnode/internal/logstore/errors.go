package logstore

import "errors"

var (
	// ErrDamaged means that stored data is corrupt or incomplete.
	ErrDamaged = errors.New("damaged")

	// ErrInUse means that another process has locked the data directory.
	ErrInUse = errors.New("in use")

	// ErrUnwritable means that the log cannot be written, for example because the disk is full.
	// Until it can be, the replica applies no entries and accepts no commands.
	ErrUnwritable = errors.New("the Raft log cannot be written")
)
