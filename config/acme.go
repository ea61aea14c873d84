package config

import (
	"encoding/base64"
	"errors"
	"net/mail"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/idna"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfile"
)

// SharedACME configures automatic certificates.
type SharedACME struct {
	Hosts       []string       `key:"hosts" also:"domains|names" doc:"Host names to obtain certificates for, one certificate each. A wildcard such as *.example.org requires acme.dns"`
	Email       string         `key:"email" also:"contact" doc:"Contact address of the ACME account"`
	AcceptTerms bool           `key:"accept_terms" also:"agree_tos|agree" default:"false" doc:"Accept the CA's terms of service. Required if hosts is set"`
	Directory   Auto[string]   `key:"directory" also:"ca|server|url" doc:"URL of the CA's ACME directory. auto: Let's Encrypt"`
	Profile     string         `key:"profile" doc:"Certificate profile that the CA offers, such as shortlived. Empty: the CA's default"`
	Challenges  Auto[[]string] `key:"challenges" oneof:"http-01|tls-alpn-01|dns-01" doc:"Challenge types, in the order in which they are tried. A wildcard always uses dns-01. auto: those that the listeners can respond to"`
	EABKeyID    string         `key:"eab_key_id" also:"eab_kid" doc:"Key ID for external account binding. Requires acme.eab_key_file on every replica"`
}

// needsDNS reports whether a host needs the DNS-01 challenge.
func (a *SharedACME) needsDNS() bool {
	return len(a.Hosts) > 0 && fsm.ACMESettings{Hosts: a.Hosts, Challenges: a.Challenges.Value}.UsesDNS()
}

// ACME holds the local settings for automatic certificates.
type ACME struct {
	CAFile     string `key:"ca_file" file:"ca" reload:"yes" doc:"CA certificates for verifying the ACME server. Defaults to the system's CAs"`
	EABKeyFile string `key:"eab_key_file" file:"secret" reload:"yes" doc:"MAC key for external account binding, in base64url"`
	KeyFile    string `key:"key_file" file:"secret" reload:"yes" doc:"Secrets that encrypt the private keys if there is no cluster.secret_file. Generate the file with quorate secret, outside the data directory"`

	DNS *ACMEDNS `key:"dns" also:"dns01|dns_provider" reload:"yes" doc:"How this replica publishes the TXT records of the dns-01 challenge"`
}

// EABKey returns the content of acme.eab_key_file in base64url without padding.
func (a ACME) EABKey() (string, error) {
	text, err := textfile.Text(a.EABKeyFile)
	if err != nil {
		return "", err
	}
	key, err := textfile.Line(text)
	if err != nil {
		return "", err
	}
	key = strings.NewReplacer("+", "-", "/", "_").Replace(strings.TrimRight(key, "="))
	if _, err := base64.RawURLEncoding.DecodeString(key); err != nil {
		return "", errors.New("must contain only the MAC key from the CA, in base64url")
	}
	return key, nil
}

// ServesACME reports whether a traffic listener serves the certificates of shared.acme.hosts.
func (c *Config) ServesACME() bool {
	return slices.ContainsFunc(c.Traffic.Listeners, func(l TrafficListener) bool { return l.TLS != nil && l.TLS.ACME })
}

// checkACME validates shared.acme and the local settings that it requires.
func (l *loader) checkACME() {
	c, a := l.cfg, &l.cfg.Shared.ACME
	l.checkACMEHosts()
	if address, err := mail.ParseAddress(a.Email); a.Email != "" && (err != nil || address.Address != a.Email) {
		l.addError("shared.acme.email", "must be one e-mail address, such as ops@example.org", "")
	}
	u, err := url.Parse(a.Directory.Value)
	isHTTPSURL := err == nil && u.Scheme == "https" && u.Hostname() != ""
	if a.Directory.Given && (!isHTTPSURL || u.User != nil) {
		l.addError("shared.acme.directory", "must be auto or an https:// URL without a user name", "")
	}
	for key, value := range map[string]string{"email": a.Email, "directory": a.Directory.Value, "profile": a.Profile, "eab_key_id": a.EABKeyID} {
		if len(value) > 255 {
			l.addError("shared.acme."+key, "must be at most 255 characters long", "")
		}
	}
	challenges := a.Challenges.Value
	distinct := slices.Compact(slices.Sorted(slices.Values(challenges)))
	isValidList := len(challenges) > 0 && len(distinct) == len(challenges)
	if a.Challenges.Given && !l.hasError("shared.acme.challenges") && !isValidList {
		l.addError("shared.acme.challenges", "must be auto, or list some of http-01, tls-alpn-01 and dns-01, once each", "")
	}
	// A text with only shared settings is merged with the cluster's, which can supply the rest.
	partial := l.sent || c.isForCluster()
	decidesTerms := !partial || c.Given("shared.acme.accept_terms")
	if len(a.Hosts) > 0 && decidesTerms && !a.AcceptTerms {
		l.addError("shared.acme.hosts", "requires shared.acme.accept_terms: true", "read the CA's terms of service first")
	}
	if !partial {
		l.checkACMEFiles()
		l.checkACMEDNS()
	}
}

// checkACMEHosts validates shared.acme.hosts and converts the names to lower-case ASCII.
func (l *loader) checkACMEHosts() {
	const key = "shared.acme.hosts"
	hosts, seen := l.cfg.Shared.ACME.Hosts, map[string]string{}
	if len(hosts) > fsm.MaxACMEHosts {
		l.addError(key, "must list at most "+strconv.Itoa(fsm.MaxACMEHosts)+" names", "")
	}
	for i, text := range hosts {
		path := indexPath(key, i)
		domain, isWildcard := strings.CutPrefix(text, "*.")
		name, err := idna.Lookup.ToASCII(strings.TrimSuffix(domain, "."))
		_, notAddress := netip.ParseAddr(domain)
		isDomain := err == nil && notAddress != nil
		isName := isDomain && isHost(name) && !strings.HasSuffix(name, ".")
		if isWildcard {
			name = "*." + name
		}
		switch {
		case strings.Contains(domain, "*"):
			l.addError(path, "can have * only as its whole first label, as in *.example.org", "")
		case !isName:
			l.addError(path, "must be a DNS name such as shop.example.org, without a scheme or port", "")
		case seen[name] != "":
			l.addError(path, "is the same name as "+seen[name], "")
		default:
			seen[name], hosts[i] = path, name
		}
	}
}

func (l *loader) checkACMEFiles() {
	c := l.cfg
	hasHosts := len(c.Shared.ACME.Hosts) > 0
	if hasHosts && !c.ServesACME() && len(c.Traffic.Listeners) > 0 {
		l.warn("shared.acme.hosts", "no traffic listener serves these certificates; set tls.acme: true on a listener")
	}
	if c.Shared.ACME.EABKeyID != "" && c.ACME.EABKeyFile == "" {
		l.addError("shared.acme.eab_key_id", "requires acme.eab_key_file", "")
	}
	if c.ACME.EABKeyFile != "" && !l.hasError("acme.eab_key_file") {
		if _, err := c.ACME.EABKey(); err != nil {
			l.addError("acme.eab_key_file", err.Error(), "")
		}
	}
	const exposed = "is inside replica.data_dir, so a copy of that directory would reveal the private keys of the certificates"
	switch {
	case isInside(c.Replica.DataDir, c.ACME.KeyFile):
		l.addError("acme.key_file", exposed, "move the file to a directory such as /etc/quorate")
	case !hasHosts && !c.ServesACME():
	case isInside(c.Replica.DataDir, c.Cluster.SecretFile):
		l.warn("cluster.secret_file", exposed)
	case c.ACME.KeyFile == "" && c.Cluster.SecretFile == "":
		l.addError("acme.key_file", "is required to encrypt the private keys of ACME certificates, because cluster.secret_file is not set",
			"generate it with: quorate secret --out /etc/quorate/acme-key")
	}
}

// isInside reports whether an existing file is below dir, after resolving symbolic links.
func isInside(dir, file string) bool {
	resolve := func(path string) string {
		resolved, err := filepath.EvalSymlinks(path)
		if path == "" || err != nil {
			return ""
		}
		resolved, _ = filepath.Abs(resolved)
		return resolved
	}
	dir, file = resolve(dir), resolve(file)
	if dir == "" || file == "" {
		return false
	}
	relative, err := filepath.Rel(dir, file)
	return err == nil && filepath.IsLocal(relative)
}
