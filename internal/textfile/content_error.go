package textfile

import "fmt"

// ContentError reports invalid content in a file.
type ContentError struct {
	Path string
	Line int // 0 if the error concerns the whole file
	Err  error
}

func (e *ContentError) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %v", e.Path, e.Err)
	}
	return fmt.Sprintf("%s:%d: %v", e.Path, e.Line, e.Err)
}

func (e *ContentError) Unwrap() error { return e.Err }
