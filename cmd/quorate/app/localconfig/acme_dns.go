package localconfig

import (
	"errors"

	"github.com/quorate/quorate/cmd/quorate/app/tls/dns01"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/textfile"
)

const defaultDNSPort = "53"

// DNSSolver converts acme.dns, and reads its key file.
func DNSSolver(c *config.Config) (*dns01.Solver, error) {
	section := c.ACME.DNS
	if section == nil {
		return nil, errors.New("the dns-01 challenge requires the section acme.dns in the configuration of " + c.Replica.Name)
	}
	key, err := ReadKeyFile("acme.dns.tsig_key_file", section.TSIGKeyFile, readTSIGKey)
	if err != nil {
		return nil, err
	}
	solver := &dns01.Solver{
		Key:                key,
		Command:            section.Command,
		CommandTimeout:     section.CommandTimeout,
		PropagationTimeout: section.PropagationTimeout,
		PropagationDelay:   section.PropagationDelay,
	}
	if section.Server != "" {
		solver.Server = hostport.WithDefaultPort(section.Server, defaultDNSPort)
	}
	for _, resolver := range section.Resolvers {
		solver.Resolvers = append(solver.Resolvers, hostport.WithDefaultPort(resolver, defaultDNSPort))
	}
	return solver, nil
}

func readTSIGKey(file string) (*dns01.Key, error) {
	text, err := textfile.Text(file)
	if err != nil {
		return nil, err
	}
	return dns01.ParseKey(string(text))
}
