package console

import "strconv"

// pager describes the current page of a paginated list.
type pager struct {
	First, Last, Total int
	Back, Next         string // URLs of the adjacent pages; empty if there is none
}

// paginate returns the page of list that the "page" parameter selects, with up to pageSize items.
func paginate[T any](q *request, list []T, pageSize int) ([]T, pager) {
	pages := max(1, (len(list)+pageSize-1)/pageSize)
	n, _ := strconv.Atoi(q.URL.Query().Get("page"))
	n = min(max(n, 1), pages)
	first, last := (n-1)*pageSize, min(n*pageSize, len(list))
	p := pager{First: first + 1, Last: last, Total: len(list)}
	if n > 1 {
		p.Back = q.With("page", strconv.Itoa(n-1))
	}
	if n < pages {
		p.Next = q.With("page", strconv.Itoa(n+1))
	}
	return list[first:last], p
}
