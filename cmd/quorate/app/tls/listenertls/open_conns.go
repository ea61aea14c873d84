package listenertls

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/clientca"
)

// Conns returns the set to which a listener must add its connections, so that they are closed when
// their client certificate is no longer trusted. The key is that of the listener's tls section. The
// result is nil if the listener does not verify clients.
func (c *Certificates) Conns(key string) *clientca.Conns {
	if l := c.listeners[key]; l != nil && l.files.verifiesClients() {
		return &l.conns
	}
	return nil
}

// closeUntrusted applies the loaded CAs and CRLs to the open connections of all listeners.
func (c *Certificates) closeUntrusted() {
	var closed []error
	for _, l := range c.listeners {
		if l.files.verifiesClients() {
			closed = append(closed, l.conns.SetTrust(c.clientTrusts[l.files.clients].Trust)...)
		}
	}
	c.logClosed(closed, clientca.ErrRevoked, "the client certificate is revoked")
	c.logClosed(closed, clientca.ErrUntrusted, "the CA of the client certificate is no longer trusted")
}

// logClosed logs how many connections were closed with an error of the given kind, if any.
func (c *Certificates) logClosed(closed []error, kind error, reason string) {
	closed = slices.DeleteFunc(slices.Clone(closed), func(err error) bool { return !errors.Is(err, kind) })
	if len(closed) > 0 {
		c.log.Info("client connections closed", "connections", len(closed), "reason", reason, "example", closed[0])
	}
}

// ClientCAs returns the CA and CRL files of the traffic listeners that verify clients, by their address.
func ClientCAs(cfg *config.Config) map[string]clientca.Source {
	sources, files := map[string]clientca.Source{}, listenerFiles(cfg)
	for i, l := range cfg.Traffic.Listeners {
		if f := files[localconfig.ListenerKey("traffic", i)+".tls"]; f.verifiesClients() {
			sources[l.Address] = f.clients
		}
	}
	return sources
}

// FollowClientCAs replaces Reload in a process that only serves its remaining connections. It switches the listeners
// of cfg to the successor's ClientCAs, and reloads just those files. The successor reports invalid files.
func (c *Certificates) FollowClientCAs(cfg *config.Config, sources map[string]clientca.Source) {
	for i, l := range cfg.Traffic.Listeners {
		key := localconfig.ListenerKey("traffic", i) + ".tls"
		if source, found := sources[l.Address]; found && c.Conns(key) != nil && source != c.listeners[key].files.clients {
			_ = c.setFiles(map[string]tlsFiles{key: {c.listeners[key].files.pairs, source}})
		}
	}
	for _, a := range c.clientTrusts {
		if changed, _ := a.reload(true); changed {
			c.rebuild()
		}
	}
}
