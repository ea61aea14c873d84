package localconfig

// Error reports an invalid configuration, or an invalid file that it refers to. It results in
// exit code 2, after which systemd does not restart the service.
type Error struct{ Err error }

func (e Error) Error() string { return e.Err.Error() }

func (e Error) Unwrap() error { return e.Err }
