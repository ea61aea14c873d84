package admin

// Why is the response to GET /api/v1/why. It explains step by step how a request is routed.
type Why struct {
	Index  uint64 `json:"index"`
	Steps  []Step `json:"steps"`
	Worker string `json:"worker"` // empty if no worker receives the request
	Status *int   `json:"status"` // status code if quorate itself responds; otherwise null

	Context string `json:"context,omitempty"` // context path of the matching application

	At   string  `json:"at,omitempty"`   // time of the state that was used; see Workers.At
	Hold *Intent `json:"hold,omitempty"` // the cluster-wide drain or hold that affects the request, if any

	// The following fields break down the final step for the console.
	NoContext   bool   `json:"-"` // no worker has an application for the path
	Failover    string `json:"-"` // for example "session moved from app-1"
	Problem     string `json:"-"` // the selected worker's problem, such as "is unreachable"
	Consequence string `json:"-"` // effect of Problem, such as "503 unless it recovers"
}

// Step is one stage of a routing decision and its result. The first step, "at", gives the index and
// time of the state. The last step, "answer", describes the response to the client.
type Step struct {
	Step   string `json:"step"`
	Detail string `json:"detail"`

	// In a "worker" step, these fields hold the components of Detail.
	Worker string `json:"worker,omitempty"`
	Status string `json:"status,omitempty"`
	Why    string `json:"why,omitempty"`

	Setting string `json:"setting,omitempty"` // in a "setting" step: the configuration key that restricts the request
}

func (s *Server) explainRouting(_ *call, q *WhyRequest) (Why, error) {
	why, err := s.cfg.Why(*q)
	return why, historyError(err)
}
