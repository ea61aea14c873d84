package control

import (
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// mergeSettings is sharedsettings.Bodies.Merge, followed by the checks that depend on the running replica.
func (c *Call) mergeSettings(section []byte, now *fsm.Settings) (*fsm.Settings, []api.SettingChange, error) {
	next, changes, err := c.bodies.Merge(section, now, c.Standalone)
	if err != nil {
		return nil, nil, err
	}
	if len(next.FloatingIPs) > 0 {
		if err := RequireFloatingIPSupport(next.FloatingIPs, now.FloatingIPs); err != nil {
			return nil, nil, err
		}
		if err := rejectClusterAddresses(next.FloatingIPs, c.Raft.Members()); err != nil {
			return nil, nil, err
		}
	}
	if err := checkACMESettings(next.ACME, c.Keyring()); err != nil {
		return nil, nil, err
	}
	if err := checkDNSProvider(now.ACME, next.ACME, c.LocalConfig()); err != nil {
		return nil, nil, err
	}
	return next, changes, nil
}

// unmetNeeds lists what the rules need but this replica lacks, in its configuration or on its disk.
func (c *Call) unmetNeeds(s *fsm.Settings) []string {
	cfg := c.LocalConfig()
	if !slices.ContainsFunc(cfg.Traffic.Listeners, func(l config.TrafficListener) bool { return !l.IsTCP() }) {
		return nil // a witness applies no rules, and neither does a TCP listener
	}
	inConfig := cfg.Unmet(sharedsettings.ToConfig(s).Rules)
	var onDisk []string
	for _, f := range c.Prober.CheckRuleFiles(s.Rules) {
		isListed := slices.ContainsFunc(inConfig, func(line string) bool { return strings.Contains(line, f.Key+":") })
		if !isListed {
			onDisk = append(onDisk, config.Error{Place: c.Replica, Key: f.Key, Value: f.Name, Rule: f.Err.Error()}.String())
		}
	}
	return append(inConfig, onDisk...)
}

// RequireFloatingIPSupport rejects new floating IP addresses unless this replica runs on Linux. The
// current addresses are accepted, because the Linux replicas of a mixed cluster can hold them.
func RequireFloatingIPSupport(wanted, current []string) error {
	for i, address := range wanted {
		if runtime.GOOS != "linux" && !slices.Contains(current, address) {
			key := fmt.Sprintf("shared.floating_ips[%d]", i)
			return api.InvalidRequestError{Field: key,
				Err: fmt.Errorf("%s: %s: floating IP addresses require Linux, but this replica runs on %s: remove the setting", key, address, runtime.GOOS)}
		}
	}
	return nil
}

// rejectClusterAddresses returns an error if a floating IP address is the cluster address of a member.
// Another replica would take that address as soon as the member's host is down. A configuration
// file does not reveal this mistake if it lists the replicas by host name.
func rejectClusterAddresses(floating []string, members []raftnode.Member) error {
	for _, m := range members {
		address, err := netip.ParseAddrPort(m.Address)
		if i := slices.Index(floating, address.Addr().Unmap().String()); err == nil && i >= 0 {
			key := fmt.Sprintf("shared.floating_ips[%d]", i)
			return api.InvalidRequestError{Field: key,
				Err: fmt.Errorf("%s: %s is the cluster address of replica %s: choose an unused address", key, floating[i], m.Name)}
		}
	}
	return nil
}

// checkACMESettings returns an error if this replica could not store the keys for the given hosts.
func checkACMESettings(next fsm.ACMESettings, keyring Keyring) error {
	if len(next.Hosts) == 0 || len(keyring.IDs()) > 0 {
		return nil
	}
	return api.InvalidRequestError{Field: "shared.acme.hosts",
		Err: errors.New("shared.acme.hosts: requires cluster.secret_file or acme.key_file on the replicas, to encrypt the private keys")}
}

// checkDNSProvider refuses the first host that needs DNS-01 while this replica cannot publish its record. Settings
// that need it already are not refused, because the status reports that.
func checkDNSProvider(now, next fsm.ACMESettings, cfg *config.Config) error {
	needsDNS := func(a fsm.ACMESettings) bool { return len(a.Hosts) > 0 && a.UsesDNS() }
	isFirstUse := needsDNS(next) && !needsDNS(now)
	if !isFirstUse || cfg.ACME.DNS != nil {
		return nil
	}
	return api.InvalidRequestError{Field: "shared.acme.hosts",
		Err: errors.New("shared.acme.hosts: a wildcard or dns-01 requires the section acme.dns: first add it to every replica's configuration, and reload")}
}
