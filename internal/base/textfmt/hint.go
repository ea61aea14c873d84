package textfmt

// Hinted is an error with a second line that says what to do.
type Hinted struct {
	error
	Hint string
}

// WithHint adds to an error what to do about it.
func WithHint(err error, hint string) error { return Hinted{err, hint} }

func (e Hinted) Unwrap() error { return e.error }
