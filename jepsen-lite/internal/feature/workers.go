package feature

import "fmt"

// The applications that exist with any set of features.
const (
	Shop = "/shop" // has most of the workers and receives most of the requests
	API  = "/api"  // has one registered worker
	Solo = "/solo" // has one worker in all
)

// Orders is the gRPC service of the feature HTTP2Workers.
const Orders = "/shop.v1.Orders"

// With the feature Staging, requests for Billing that have StagingCookie go to StagingBalancer.
const (
	Billing         = "/billing"
	StagingBalancer = "staging"
	StagingCookie   = "staging=1"
)

// ExemptPath is a page that always responds with 500, which the feature ExpectedFailures declares.
const ExemptPath = Solo + "/soap"

// CachedPath is the directory of the pages for which the feature Cache enables the cache.
const CachedPath = Shop + "/cached"

// Host is the host name that clients request and that the workers list unless they have one of their own.
const Host = "www.example"

// DefaultBalancer is the balancer of a worker that names none.
const DefaultBalancer = "mycluster"

// Worker specifies a worker of the workload. Clients request every application of every balancer
// that a worker is in, except Zoned.
type Worker struct {
	Name, App        string
	Balancer, Domain string
	Zone             string // a static worker names it if the run has zones; any other has an address in it
	OptIn            string // the cookie that makes a rule select Balancer, if any
	SessionCookie    string // the cookie name that the worker registers; default JSESSIONID
	AJP              bool
	VaryingLoad      bool // each STATUS message changes the load factor
	Agent            bool // `quorate agent` registers the worker

	Static         bool
	Host           string // the host name of the worker's own site, if any; a static worker serves no other
	AffinityCookie string // the affinity_cookie of a static worker or of the application, if any
}

// Protocol returns the protocol in which the worker receives requests.
func (w Worker) Protocol() string {
	if w.AJP {
		return "ajp"
	}
	return "http"
}

// Workers returns n workers for Shop in the default balancer, and all other workers.
func (s Set) Workers(n int) (shop, others []Worker) {
	for i := range n {
		shop = append(shop, Worker{Name: fmt.Sprintf("w%d", i+1), App: Shop, AJP: i%3 == 1, VaryingLoad: i%3 == 2})
	}
	others = []Worker{{Name: "api1", App: API}, {Name: "solo1", App: Solo}}
	for _, f := range s.enabled() {
		others = append(others, f.workers...)
		for i := range shop {
			if f.adjust != nil {
				f.adjust(&shop[i], i)
			}
		}
	}
	return shop, others
}
