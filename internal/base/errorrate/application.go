package errorrate

// An Application is one replica's count of the last minute's requests to an application.
type Application struct {
	// Context is the context path.
	Context string `json:"context"`
	// Host is the host name in the application's identity. Release 0.4.0 reports all sites at a path together.
	Host string `json:"host,omitempty"`
	// Requests is the number of completed requests.
	Requests uint32 `json:"requests"`
	// Errors is the number of 5xx responses that a worker sent, or caused by its failure to respond.
	Errors uint32 `json:"errors,omitempty"`
	// Workers lists the workers that caused the latest errors.
	Workers []string `json:"workers,omitempty"`
}
