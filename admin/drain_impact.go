package admin

// unservedWithout returns the applications that a dry run reports as unserved.
func (s *Server) unservedWithout(route, path, alias string, others ...string) []string {
	if route == "" {
		return nil // an application that is drained on all workers is unavailable on purpose
	}
	return s.cfg.UnservedWithout(route, path, alias, others...)
}
