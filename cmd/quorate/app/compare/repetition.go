package compare

import "slices"

// maxAttempts is the number of times that a request is sent if the responses differ only sometimes.
// It lets a round robin reach each of that many workers.
const maxAttempts = 6

// confirm repeats a request whose first responses had the given differences. It returns those that
// the repetition confirms, and those in which only the new proxy varies, as it does if one member of
// a balancer is wrong. send sends a request to both proxies.
func (o *Options) confirm(r Request, first [2]response, found []difference, send func(Request) ([2]response, error)) (confirmed []difference, _ error) {
	again, err := send(r)
	if err != nil {
		return nil, err
	}
	repeated := o.differences(r, again[0], again[1])
	var doubtful []difference
	for _, d := range found {
		if d.kind == deniedNowServed || slices.ContainsFunc(repeated, func(other difference) bool { return other.confirms(d) }) {
			confirmed = append(confirmed, d)
		} else {
			doubtful = append(doubtful, d)
		}
	}
	for attempts := 2; ; attempts++ {
		doubtful = slices.DeleteFunc(doubtful, func(d difference) bool { return o.alsoVariesInOld(r, d, first, again[0]) })
		if len(doubtful) == 0 || attempts == maxAttempts {
			break
		}
		again, err = send(r)
		if err != nil {
			return nil, err
		}
	}
	for _, d := range doubtful {
		d.kind = intermittent
		confirmed = append(confirmed, d)
	}
	return confirmed, nil
}

// alsoVariesInOld reports whether a later response of the old proxy explains a difference in the
// first responses: it has the new proxy's status, or another value of the header.
func (o *Options) alsoVariesInOld(r Request, d difference, first [2]response, later response) bool {
	if d.header == "" {
		return later.status == first[1].status
	}
	return later.status == first[0].status && normalize(d.header, later.header, o.Old, r) != d.old
}
