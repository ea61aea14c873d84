package h2test

import (
	"strconv"

	"golang.org/x/net/http2"
)

// A Response is what has been received on a stream so far.
type Response struct {
	Informational []string // each 1xx response: the status, a space, and its field lines
	Status        int
	Fields        map[string]string // the last value of each header field
	FieldLines    string            // the header fields as received, one "name: value\n" each
	Body          string
	Trailers      string // in the format of FieldLines
	Complete      bool   // END_STREAM was received
	WasReset      bool
	ResetCode     http2.ErrCode // from the first RST_STREAM frame
}

func (r *Response) record(f http2.Frame) {
	switch f := f.(type) {
	case *http2.MetaHeadersFrame:
		r.recordHeaders(f)
	case *http2.DataFrame:
		r.Body += string(f.Data())
		r.Complete = f.StreamEnded()
	case *http2.RSTStreamFrame:
		if !r.WasReset { // keep the first code; later resets only reject frames that were in flight
			r.ResetCode, r.WasReset = f.ErrCode, true
		}
	}
}

func (r *Response) recordHeaders(f *http2.MetaHeadersFrame) {
	status, _ := strconv.Atoi(f.PseudoValue("status"))
	fields, lines := map[string]string{}, ""
	for _, field := range f.RegularFields() {
		fields[field.Name] = field.Value
		lines += field.Name + ": " + field.Value + "\n"
	}
	switch {
	case status/100 == 1:
		r.Informational = append(r.Informational, strconv.Itoa(status)+" "+lines)
	case r.Status == 0:
		r.Status, r.Fields, r.FieldLines = status, fields, lines
	default:
		r.Trailers = lines
	}
	r.Complete = f.StreamEnded()
}
