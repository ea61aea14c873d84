package config

import (
	"os/exec"
	"path/filepath"
	"time"
)

// ACMEDNS configures the DNS-01 challenge. It is a local setting, so that no admin token can run a program.
type ACMEDNS struct {
	Server      string `key:"server" also:"nameserver|rfc2136" rule:"name_server_or_none" reload:"yes" doc:"Primary name server that accepts dynamic updates (RFC 2136). The default port is 53"`
	TSIGKeyFile string `key:"tsig_key_file" also:"key_file|tsig_key" file:"secret" reload:"yes" doc:"TSIG key for server, as tsig-keygen prints it, or as a line ALGORITHM:NAME:SECRET"`

	Command        []string      `key:"command" also:"hook|exec|script" rule:"verbatim" reload:"yes" doc:"Instead of server: a program, with its absolute path, and its first arguments. quorate appends add or delete, the record's name and its value"`
	CommandTimeout time.Duration `key:"command_timeout" default:"2m" min:"1ms" max:"1h" reload:"yes" doc:"Time after which the command is killed"`

	Resolvers          []string      `key:"resolvers" also:"resolver" rule:"name_server" reload:"yes" doc:"Resolvers that see the zone as the CA does. Omit for those of /etc/resolv.conf"`
	PropagationTimeout time.Duration `key:"propagation_timeout" default:"2m" min:"1ms" max:"1h" reload:"yes" doc:"How long an attempt waits until the zone's name servers have the record"`
	PropagationDelay   time.Duration `key:"propagation_delay" default:"0s" max:"1h" reload:"yes" doc:"Wait this long instead of asking the zone's name servers. 0: ask them"`
}

// checkACMEDNS validates acme.dns, and that the shared settings can do without it if it is absent.
func (l *loader) checkACMEDNS() {
	const key = "acme.dns"
	section, shared := l.cfg.ACME.DNS, &l.cfg.Shared.ACME
	switch {
	case section == nil:
		if shared.needsDNS() {
			l.addError("shared.acme.hosts", "requires the section acme.dns, for a wildcard or the challenge dns-01", "see docs/acme.md")
		}
	case l.hasError(key):
	case section.Server != "" && len(section.Command) > 0:
		l.addError(key+".command", "cannot be combined with acme.dns.server", "remove one of them")
	case len(section.Command) > 0:
		l.checkDNSCommand(key+".command", section.Command[0])
		if section.TSIGKeyFile != "" {
			l.warn(key+".tsig_key_file", "has no effect without acme.dns.server")
		}
	case section.Server == "":
		l.addError(key, "requires either server and tsig_key_file, or command", "")
	case section.TSIGKeyFile == "":
		l.addError(key+".server", "requires acme.dns.tsig_key_file", "generate a key with tsig-keygen, and add it to the name server")
	}
}

func (l *loader) checkDNSCommand(key, program string) {
	const advice = "write the program and each argument as an item of the list, because no shell splits them"
	if !filepath.IsAbs(program) {
		l.addError(key, "must start with the absolute path of a program", advice)
	} else if !l.noFiles {
		if _, err := exec.LookPath(program); err != nil {
			l.addError(key, oneLine(program)+" is not an executable file", advice)
		}
	}
}
