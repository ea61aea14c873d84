package fsm

// A Usage is how much of a cluster-wide limit a balancer and all others take.
type Usage struct {
	What               string // the unit of the limit, such as "rollouts"
	Own, Others, Limit int
}

// Usages returns the usage of each limit that the deployments and maintenance of all balancers share.
func (s *State) Usages(balancer string) []Usage {
	rollouts := Usage{What: "unfinished rollouts", Limit: maxRollouts}
	for _, r := range s.Rollouts() {
		rollouts.add(r.Balancer == balancer, 1)
	}
	rolls := Usage{What: "unfinished rolling deployments", Limit: maxRolls}
	for _, r := range s.Rolls() {
		rolls.add(r.Balancer == balancer, 1)
	}
	holds := Usage{What: "drains and holds on all workers", Limit: maxAppHolds}
	pages := Usage{What: "bytes of maintenance pages", Limit: maxPages}
	for _, h := range s.AppHolds() {
		site := s.SiteAt(h.Alias, h.Path)
		isOwn := h.Path == TCPPath(balancer) || (site != nil && site.Balancer == balancer)
		holds.add(isOwn, 1)
		pages.add(isOwn, len(h.Page)+len(h.otherNames))
	}
	return []Usage{rollouts, rolls, holds, pages}
}

func (u *Usage) add(isOwn bool, amount int) {
	if isOwn {
		u.Own += amount
	} else {
		u.Others += amount
	}
}
