package console

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// overview is the first page: does the cluster work, if not why, and what to do next. For an earlier moment it shows the
// same, as far as this replica knows.
type overview struct {
	Health   health
	Status   admin.Status
	Troubles []trouble
	Replicas []replica
	First    *first // only while there is no worker

	// The first workers that are in trouble, and what operators took out of service. More says that there are others.
	Lost []admin.WorkerTrouble
	Held []admin.Intent
	More bool
	Shut []string // the first applications that all of their workers have disabled or stopped
}

// trouble is one kind of problem, with all places where it is.
type trouble struct {
	problem.Kind
	Advice string // Markdown
	Cases  []admin.Problem
	Help   []link
}

type link struct{ Text, URL string }

// replica is a row of the table of replicas.
type replica struct {
	admin.Replica
	Self    bool   // it answers
	URL     string // of its console, if the browser gets there
	Behind  uint64 // entries that it lacks, if it lags
	Reaches int    // workers
	CutOff  bool   // another replica reaches more
	MayStop bool
	Then    string // what follows if it is stopped
}

func (c *Console) overview(q *request) (any, error) {
	s, err := c.Status(), error(nil)
	if q.At != "" {
		if s, err = c.StatusAt(q.At); err != nil {
			return nil, err
		}
	}
	const most = 5
	lost, held := s.Workers.Trouble, s.Workers.Holds
	o := overview{Health: c.healthOf(&s), Status: s, Troubles: q.troubles(&s), Replicas: q.replicas(&s),
		Lost: lost[:min(len(lost), most)], Held: held[:min(len(held), most)], More: max(len(lost), len(held)) > most}
	list, err := q.registered()
	if err != nil {
		return nil, err
	}
	o.Shut = shut(list.Workers)
	if o.More = o.More || len(o.Shut) > most; o.More {
		o.Shut = o.Shut[:min(len(o.Shut), most)]
	}
	if q.At == "" && s.Cluster.ID != "" && s.Workers.Total == 0 {
		o.First = q.first(&s)
	}
	return o, nil
}

// shut lists the applications that all of their workers have disabled or stopped. That may be what somebody wants, so it is
// no problem of the cluster, but new users get an error.
func shut(workers []admin.Worker) (paths []string) {
	closed := map[site]bool{}
	each := func(do func(at site, open bool)) {
		for i := range workers {
			for at, c := range sites(&workers[i]) {
				do(at, c.Status == enabled)
			}
		}
	}
	each(func(at site, open bool) {
		if !open {
			closed[at] = true
		}
	})
	if len(closed) == 0 {
		return nil // mostly
	}
	each(func(at site, open bool) {
		if open {
			delete(closed, at)
		}
	})
	for at := range closed {
		paths = append(paths, at.path)
	}
	slices.SortFunc(paths, textfmt.Natural)
	return slices.Compact(paths)
}

// troubles joins the problems of one kind, so that what to do is said once.
func (q *request) troubles(s *admin.Status) (list []trouble) {
	for _, p := range s.Problems {
		i := slices.IndexFunc(list, func(t trouble) bool { return t.Code == p.Code })
		if i < 0 {
			i = len(list)
			kind := problem.Of(p.Code)
			list = append(list, trouble{Kind: kind, Advice: kind.Markdown(s.Cluster.Leader != ""), Help: q.help(&p)})
		}
		list[i].Cases = append(list[i].Cases, p)
	}
	slices.SortStableFunc(list, func(a, b trouble) int { return cmp.Compare(a.Severity, b.Severity) }) // error, warning
	return list
}

// helpful are the pages that show the cause of a problem, or end it.
var helpful = map[string][]string{
	problem.NoUsableWorker: {"/why", "/workers"},
	problem.WorkerRefused:  {"/workers"},
	problem.OverLimit:      {"/workers", "/settings"},
	problem.ConfigDiffers:  {"/settings"},
	problem.FewVoters:      {"/settings"},
	problem.NoLeader:       {"/time"},
	problem.ChangesUndone:  {"/time"},
	problem.ClockSkew:      {"/time"},
}

// help links to the pages that help with a problem.
func (q *request) help(p *admin.Problem) (list []link) {
	for _, page := range q.menu {
		switch {
		case !slices.Contains(helpful[p.Code], page.Path):
		case page.Path == "/why":
			list = append(list, link{"Trace " + textfmt.Short(p.Context), q.To(page.Path, "url", siteOf(p.Alias)+p.Context)})
		default:
			list = append(list, link{page.Title, q.To(page.Path)})
		}
	}
	return list
}

func siteOf(alias string) string {
	if alias == "" {
		return ""
	}
	return "http://" + alias
}

func (q *request) replicas(s *admin.Status) (list []replica) {
	last, fewest := uint64(0), s.Workers.Total
	for _, r := range s.Replicas {
		last = max(last, r.AppliedIndex)
		if r.Reachable {
			fewest = min(fewest, r.UnreachableWorkers)
		}
	}
	others := q.others(s)
	for _, r := range inOrder(s.Replicas) {
		row := replica{Replica: r, Self: r.ID == s.Replica.ID, Reaches: max(0, s.Workers.Total-r.UnreachableWorkers), CutOff: r.UnreachableWorkers > fewest}
		// The others' last reports may be a second old, so each seems to lack some entries. A problem says if that lasts.
		if slices.ContainsFunc(s.Problems, func(p admin.Problem) bool { return p.Code == problem.Lagging && p.Replica == r.Name }) {
			row.Behind = last - r.AppliedIndex
		}
		if i := slices.IndexFunc(others, func(o other) bool { return o.id == r.ID && o.Tunnel == "" }); i >= 0 {
			row.URL = others[i].URL
		}
		row.MayStop, row.Then = q.MayStop(s, &r)
		list = append(list, row)
	}
	return list
}
