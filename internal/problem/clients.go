package problem

// The answers to the question whether clients are being served, as returned by `GET /api/v1/status`.
const (
	ClientsServed         = "served"
	ClientsAffected       = "affected"
	ClientsFailing        = "failing"
	ClientsInMaintenance  = "maintenance"
	ClientsWithoutWorkers = "no_workers"
)
