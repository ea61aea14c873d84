package rules

// DisableHeaderPatterns makes the rules take a name such as "X-B3-*" literally, as the releases before
// schema version 10 do. Call it only on the result of Compile, before the set is in use.
func (s *Set) DisableHeaderPatterns() {
	for i := range s.List {
		s.List[i].request.DisablePatterns()
		s.List[i].response.DisablePatterns()
	}
}
