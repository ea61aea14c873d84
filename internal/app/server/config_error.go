package server

// ConfigError reports an invalid configuration, or an invalid file that it refers to. It results in
// exit code 2, after which systemd does not restart the service.
type ConfigError struct{ Err error }

func (e ConfigError) Error() string { return e.Err.Error() }

func (e ConfigError) Unwrap() error { return e.Err }
