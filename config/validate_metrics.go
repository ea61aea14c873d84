package config

func (l *loader) checkMetrics() {
	if m := l.cfg.Metrics; m.Address != "" && !m.Enabled {
		l.addError("metrics.address", "requires metrics.enabled to be true", "")
	}
}
