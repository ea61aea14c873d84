package admin

// Why is the response to GET /api/v1/why. It explains step by step how a request is routed.
type Why struct {
	Index  uint64 `json:"index"`  // the log index of the state that was used
	Steps  []Step `json:"steps"`  // the steps of the decision, in order
	Worker string `json:"worker"` // the worker that would receive the request; empty if none would
	Status *int   `json:"status"` // the status code that quorate itself would return; null if a worker would respond

	Context string `json:"context,omitempty"` // the context path of the matching application

	At   string  `json:"at,omitempty"`   // the time of the state that was used
	Hold *Intent `json:"hold,omitempty"` // present if the application is drained or held on all workers

	// The following fields break down the final step for the console.
	IsConnection bool   `json:"-"` // the subject is a connection to a TCP listener
	NoContext    bool   `json:"-"` // no worker has an application for the path
	Failover     string `json:"-"` // for example "session moved from app-1"
	Problem      string `json:"-"` // the selected worker's problem, such as "is unreachable"
	Consequence  string `json:"-"` // effect of Problem, such as "503 unless it responds"
}

// Step is one stage of a routing decision and its result. The first step, "at", gives the index and
// time of the state. The last step, "answer", describes the response to the client.
type Step struct {
	// Step is the kind of step, such as `context`, `session`, `route` or `answer`. There is a `worker`
	// step for each worker that has the application, and a `rule` step for each rule that applies. A
	// `balancer` step explains the choice among several balancers. A `file` step shows which
	// [static file](static-files.md) this replica would serve, or why it would serve none. A `setting`
	// step appears if a setting rejects the request or drops part of it, and a `listener` step for a connection.
	Step   string `json:"step"`
	Detail string `json:"detail"` // the explanation for people

	Worker string `json:"worker,omitempty"` // in a `worker` step: the name of the worker
	Status string `json:"status,omitempty"` // in a `worker` step: its state
	Why    string `json:"why,omitempty"`    // in a `worker` step: the explanation of its state

	Setting string `json:"setting,omitempty"` // in a `setting` step: the name of the setting
}

func (s *Server) explainRouting(c *call, q *WhyRequest) (Why, error) {
	q.Disclosure = c.disclosure()
	why, err := s.cfg.Why(*q)
	return why, historyError(err)
}
