package textfmt

// Hinted is an error with advice that is printed on a second line.
type Hinted struct {
	error
	Hint string
}

// WithHint attaches advice to err.
func WithHint(err error, hint string) error { return Hinted{err, hint} }

func (e Hinted) Unwrap() error { return e.error }
