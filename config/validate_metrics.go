package config

func (l *loader) checkMetrics() {
	m := &l.cfg.Metrics
	l.checkCIDRs("metrics.allowed_cidrs", m.AllowedCIDRs)
	switch {
	case m.Address != "" && !m.Enabled:
		l.addError("metrics.address", "requires metrics.enabled to be true", "")
	case m.Address == "" && len(m.AllowedCIDRs.Value) > 0:
		l.addError("metrics.allowed_cidrs", "requires metrics.address", "admin.allowed_cidrs restricts /metrics on the admin port")
	}
}
