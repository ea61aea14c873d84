package local

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// The site that runs only during deployBesideNeighbors.
const (
	companyHost = "company.test"
	billingApp  = companyHost + feature.Billing
	crmPath     = "/crm"
	crmCookie   = "CRMSESSION"

	blue, green = "blue", "green"
)

var crmWorkers = []string{"crm1", "crm2"}

// An environment is a balancer that has billingApp on a blue and a green worker.
type environment struct {
	name, balancer string
	cookie         string // its visitors send this
}

var (
	production = environment{"production", feature.DefaultBalancer, "staging=0"}
	staging    = environment{"staging", feature.StagingBalancer, feature.StagingCookie}
)

func (e environment) worker(domain string) string { return e.name + "-" + domain }

func (e environment) start(domain string) order {
	q := api.RolloutRequest{Context: billingApp, Balancer: e.balancer, To: domain, ReuseWorkers: true,
		Steps: []int{100}, Interval: new(float64), MinRequests: new(int)}
	return order{"start " + billingApp + " in " + e.name, api.StartRollout.Request(q)}
}

func (e environment) rollBack() order { return e.action("rollback", api.RollBackRollout) }
func (e environment) finish() order   { return e.action("finish", api.FinishRollout) }

func (e environment) action(verb string, to endpoint.Endpoint[api.RolloutActionRequest, api.RolloutResult]) order {
	return order{verb + " " + billingApp + " in " + e.name, to.Request(api.RolloutActionRequest{Context: billingApp, Balancer: e.balancer})}
}

// companyWorkers returns the workers of the site. The home page is not at "/", where it would also receive
// the requests for the applications that deployers have removed.
func companyWorkers() (list []feature.Worker) {
	for _, domain := range []string{blue, green} {
		for _, e := range []environment{staging, production} {
			list = append(list, feature.Worker{Name: e.worker(domain), App: feature.Billing, Host: companyHost, Balancer: e.balancer, Domain: domain})
		}
		list = append(list, feature.Worker{Name: "home-" + domain, App: "/home", Host: companyHost, Domain: domain})
	}
	for _, name := range crmWorkers {
		list = append(list, feature.Worker{Name: name, App: crmPath, Host: companyHost, SessionCookie: crmCookie})
	}
	return list
}

// A companyStep is an order, with the domain that must get each environment's new sessions afterwards.
type companyStep struct {
	order
	inProduction, inStaging string // empty for either domain
}

// companySteps deploys in one environment after the other, and then in both at once.
func companySteps() []companyStep {
	return []companyStep{
		{production.start(green), green, ""},
		{production.finish(), green, ""},
		{staging.start(green), green, green},
		{staging.finish(), green, green},
		{intentOrder("drain", production.worker(blue), ""), green, green},
		{intentOrder("release", production.worker(blue), ""), green, green},
		{staging.start(blue), green, blue},
		{production.start(blue), blue, blue},
		{production.rollBack(), green, blue},
		{staging.finish(), green, blue},
		{production.finish(), green, blue},
		{intentOrder("release", production.worker(blue), ""), green, blue},
	}
}

// deployBesideNeighbors runs companySteps, kills the leader after one of them, and visits the site after each.
func (l *localRunner) deployBesideNeighbors(ctx context.Context) (who string, err error) {
	defer l.pauseOperator(ctx)()
	var workers []*worker
	defer func() { err = errors.Join(err, l.removePortals(ctx, workers)) }()
	if err := l.startWorkers(ctx, companyWorkers(), &workers); err != nil {
		return billingApp, err
	}
	steps := companySteps()
	killAt := l.rng.IntN(len(steps))
	for i, step := range steps {
		err := l.insist(ctx, l.rng, step.order)
		if err == nil && i == killAt {
			_, err = l.killLeader(ctx)
		}
		if err == nil {
			err = l.awaitFirstSteps(ctx)
		}
		if err != nil {
			l.abortCompanyRollouts(ctx)
			return billingApp, fmt.Errorf("step %d: %w", i+1, err)
		}
		l.visitBilling(ctx, production, step.inProduction)
		l.visitBilling(ctx, staging, step.inStaging)
		for _, name := range crmWorkers {
			l.visitCompany(ctx, crmPath, crmCookie+"=1."+name, name)
		}
	}
	return billingApp, nil
}

// abortCompanyRollouts tries to end the site's rollouts, so that later faults do not find them.
func (l *localRunner) abortCompanyRollouts(ctx context.Context) {
	for _, e := range []environment{production, staging} {
		l.sendOrder(ctx, l.rng, e.action("abort", api.RollBackRollout))
		l.sendOrder(ctx, l.rng, e.finish())
	}
}

// visitBilling sends new visitors, without a session and with one of the home page in each domain.
func (l *localRunner) visitBilling(ctx context.Context, e environment, domain string) {
	want := e.worker(domain)
	if domain == "" {
		want = e.worker(blue) + " " + e.worker(green)
	}
	l.visitCompany(ctx, feature.Billing, e.cookie, want)
	for _, home := range []string{blue, green} {
		l.visitCompany(ctx, feature.Billing, fmt.Sprintf("%s; JSESSIONID=%x.home-%s", e.cookie, l.rng.Uint32(), home), want)
	}
}

// visitCompany sends two requests to each running replica, so that round-robin would reach both workers.
func (l *localRunner) visitCompany(ctx context.Context, app, cookie, want string) {
	var visitors sync.WaitGroup
	for _, r := range l.cluster.Running() {
		visitors.Go(func() {
			for range 2 {
				o := l.requestSite(ctx, r, companyHost, app, cookie)
				o.Kind, o.Want = history.RunningSite, want
				l.record.Add(o)
			}
		})
	}
	visitors.Wait()
}
