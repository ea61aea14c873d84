package errorrate

// An Application is one replica's count of the last minute's requests to a context path.
type Application struct {
	// Context is the context path, on all virtual hosts.
	Context string `json:"context"`
	// Requests is the number of completed requests.
	Requests uint32 `json:"requests"`
	// Errors is the number of 5xx responses that a worker sent, or caused by its failure to respond.
	Errors uint32 `json:"errors,omitempty"`
	// Workers lists the workers that caused the latest errors.
	Workers []string `json:"workers,omitempty"`
}
