package server

// ConfigError says that the configuration, or a file that it names, is wrong. The program ends
// with exit code 2, after which systemd does not start it again.
type ConfigError struct{ Err error }

func (e ConfigError) Error() string { return e.Err.Error() }

func (e ConfigError) Unwrap() error { return e.Err }
