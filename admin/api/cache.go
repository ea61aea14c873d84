package api

// PurgeRequest is the request to purge cached responses.
type PurgeRequest struct {
	URLPrefix string `json:"url_prefix" required:"true"` // the start of the URLs, such as `shop.example/sale/`; a path alone selects all hosts
	Reason    string `json:"reason,omitempty"`
}

func (q *PurgeRequest) Validate() error {
	if q.URLPrefix == "" {
		return InvalidField("url_prefix", "the URL prefix is empty: specify one such as shop.example/sale/")
	}
	return checkReason(q.Reason)
}

// PurgeResult is the response to POST /api/v1/cache/purge.
type PurgeResult struct {
	Index    uint64   `json:"index"`    // the log index of the purge
	Host     string   `json:"host"`     // the host name; empty for all hosts
	Prefix   string   `json:"prefix"`   // the start of the paths, percent-encoded
	Warnings []string `json:"warnings"` // for people, such as that no rule enables the cache
}
