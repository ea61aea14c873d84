package proxy

import "sync"

// signalAlive calls Config.Alive after acquiring and releasing each lock on which requests or table
// updates can block. If one of them is deadlocked, the calls stop, and systemd's watchdog restarts
// the process.
func (p *Proxy) signalAlive() {
	if p.cfg.Alive == nil {
		return
	}
	lockOnce(&p.mu)
	for _, l := range p.clients.listeners {
		lockOnce(&l.mu)
	}
	p.cfg.Alive()
}

func lockOnce(m *sync.Mutex) {
	m.Lock()
	defer m.Unlock()
}
