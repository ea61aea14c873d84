package httpd

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/tlspolicy"
	"go.yaml.in/yaml/v3"
)

// tlsOption is a setting that httpd has per virtual host and quorate per listener.
type tlsOption struct {
	from  *source.Directive
	value string // the items of a list are separated by spaces; "" is quorate's default
}

// setTLSOption records the value of a key in the tls section of the host's listeners.
func (w *walker) setTLSOption(d *source.Directive, s scope, key, value, note string) outcome {
	if s.host.tls.options == nil {
		s.host.tls.options = map[string]tlsOption{}
	}
	if s.inLocation {
		note = strings.TrimPrefix(note+"; applies to the whole listener", "; ")
	}
	s.host.tls.options[key] = tlsOption{d, value}
	return converted(tlsPath(s)+"."+key, note)
}

// tlsOption returns the option of a host, which inherits it from the main server.
func (s *server) tlsOption(h *host, key string) tlsOption {
	return cmp.Or(h.tls.options[key], s.main.tls.options[key])
}

// listenerOption returns the value of the first host that sets an option, and reports other values.
func (c *converter) listenerOption(s *server, hosts []*host, section, key string) string {
	var first tlsOption
	for _, h := range hosts {
		o := s.tlsOption(h, key)
		first = cmp.Or(first, o)
		if o.from != nil && o.value != first.value {
			note := "all virtual hosts on an address share this setting, which takes the value at " + first.from.Where()
			isRevocation := strings.HasPrefix(key, "client_crl")
			if isRevocation {
				note += "; put all revocation lists into one directory"
			}
			c.NoteAccess(o.from, result.OpenedIf(isRevocation), section+"."+key, note)
		}
	}
	return first.value
}

// listenerOptions returns the optional keys of a listener's tls section, as pairs for result.Object.
func (c *converter) listenerOptions(s *server, hosts []*host, section string, verifiesClients, traffic bool) (pairs []any) {
	add := func(keys ...string) {
		for _, key := range keys {
			pairs = append(pairs, key, c.listenerOption(s, hosts, section, key))
		}
	}
	if verifiesClients {
		pairs = append(pairs, "client_verify_depth", cmp.Or(c.listenerOption(s, hosts, section, "client_verify_depth"), "1")) // httpd's default
		if slices.ContainsFunc(hosts, func(h *host) bool { return !strings.EqualFold(cmp.Or(h.tls.crlCheck, s.main.tls.crlCheck), "none") }) {
			add("client_crl_file", "client_crl_dir")
		}
	}
	if verifiesClients && traffic {
		add("client_cert_headers")
	}
	if traffic {
		add("session_tickets")
	}
	for _, key := range []string{"cipher_suites", "curves"} {
		if list := c.listenerOption(s, hosts, section, key); list != "" {
			pairs = append(pairs, key, strings.Fields(list))
		}
	}
	return pairs
}

// tlsFileHandler returns a handler that copies the path of a file or directory.
func tlsFileHandler(key string) handler {
	return func(w *walker, d *source.Directive, s scope) outcome {
		return w.setTLSOption(d, s, key, w.conv.files.FullName(d.Arg(0)), "")
	}
}

func handleSSLCARevocationCheck(w *walker, d *source.Directive, s scope) outcome {
	s.host.tls.crlCheck = d.Arg(0)
	if strings.EqualFold(d.Arg(0), "none") {
		return needless("the revocation lists were omitted, because httpd does not use them")
	}
	return converted(tlsPath(s)+".client_crl_file", "the whole chain is checked, and a CA without a list is accepted")
}

func handleSSLVerifyDepth(w *walker, d *source.Directive, s scope) outcome {
	depth, note, ok := parseNumber(d, 0, maxNumber)
	if !ok {
		return manual(tlsPath(s)+".client_verify_depth", note)
	}
	return w.setTLSOption(d, s, "client_verify_depth", strconv.Itoa(min(depth, 100)), "")
}

func handleSSLSessionTickets(w *walker, d *source.Directive, s scope) outcome {
	switch {
	case isOn(d.Arg(0)):
		return w.setTLSOption(d, s, "session_tickets", "", "")
	case !isOff(d.Arg(0)):
		return invalid("On or Off")
	case s.host.isMCMPOnly():
		return needless("the ticket keys of MCMP listeners rotate automatically")
	default:
		return w.setTLSOption(d, s, "session_tickets", "false", "this disables resumption, because quorate has no session cache; its ticket keys rotate automatically, so consider removing the setting")
	}
}

func handleSSLCipherSuite(w *walker, d *source.Directive, s scope) outcome {
	switch {
	case len(d.Args) == 0:
		return invalid("a list of cipher suites")
	case len(d.Args) > 1 && strings.EqualFold(d.Arg(0), "TLSv1.3"):
		return needless("the cipher suites of TLS 1.3 are not configurable")
	case s.inLocation:
		return manual(tlsPath(s)+".cipher_suites", "quorate selects the cipher suite before it knows the path")
	default:
		return w.convertCipherList(d, s, d.Args[len(d.Args)-1])
	}
}

func (w *walker) convertCipherList(d *source.Directive, s scope, list string) outcome {
	switch suites := selectSuites(list); {
	case strings.HasPrefix(list, "PROFILE="):
		return needless("quorate does not read the system's crypto policy; all its cipher suites have forward secrecy")
	case len(suites) == 0:
		return manual(tlsPath(s)+".cipher_suites", "quorate supports none of these cipher suites, so its defaults apply")
	case len(suites) == len(tlspolicy.Suites):
		return w.setTLSOption(d, s, "cipher_suites", "", "allows all of quorate's cipher suites")
	default:
		return w.setTLSOption(d, s, "cipher_suites", strings.Join(suites, " "), "only ECDHE suites are supported")
	}
}

// selectSuites evaluates an OpenSSL cipher list, and returns the supported suites that it enables.
func selectSuites(list string) (names []string) {
	for _, suite := range tlspolicy.Suites {
		enabled, banned := false, false
		for _, item := range strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(":, ;", r) }) {
			item, _, _ = strings.Cut(item, "@") // @STRENGTH and @SECLEVEL
			terms := strings.Split(strings.TrimLeft(item, "!-+"), "+")
			if slices.ContainsFunc(terms, func(term string) bool { return !suiteMatches(suite, term) }) || item[0] == '+' { // + only reorders
				continue
			}
			enabled, banned = item[0] != '-', banned || item[0] == '!'
		}
		if enabled && !banned {
			names = append(names, suite.OpenSSL)
		}
	}
	return names
}

// suiteMatches reports whether a suite has the given OpenSSL name or belongs to that group.
func suiteMatches(s tlspolicy.Suite, term string) bool {
	has := func(part string) bool { return strings.Contains(s.OpenSSL, part) }
	switch term {
	case s.OpenSSL, "ALL", "DEFAULT", "HIGH", "ECDH", "ECDHE", "EECDH", "kECDHE", "kEECDH":
		return true
	case "aRSA": // plain RSA stands for the key exchange
		return s.NeedsRSA()
	case "ECDSA", "aECDSA":
		return !s.NeedsRSA()
	case "AES", "AES128", "AES256", "CHACHA20":
		return has(term)
	case "FIPS":
		return has("AES")
	case "AESGCM":
		return has("GCM")
	case "CBC", "SHA", "SHA1", "TLSv1", "TLSv1.0": // SHA256 and SHA384 stand for CBC suites that quorate lacks
		return !s.AllowsHTTP2()
	case "TLSv1.2":
		return s.AllowsHTTP2()
	}
	return false
}

func handleSSLOpenSSLConfCmd(w *walker, d *source.Directive, s scope) outcome {
	switch {
	case source.OneOf(d.Arg(0), "Curves Groups ECDHParameters"):
		var names []string
		for name := range strings.FieldsFuncSeq(d.Arg(1), func(r rune) bool { return strings.ContainsRune(":/*?", r) }) {
			if c, ok := tlspolicy.FindCurve(name); ok && !slices.Contains(names, c.Names[0]) {
				names = append(names, c.Names[0])
			}
		}
		if len(names) == 0 && !source.OneOf(d.Arg(1), "Automatic auto DEFAULT") {
			return manual(tlsPath(s)+".curves", "quorate supports none of these curves, so its defaults apply")
		}
		return w.setTLSOption(d, s, "curves", strings.Join(names, " "), "")
	case strings.EqualFold(d.Arg(0), "CipherString"):
		return w.convertCipherList(d, s, d.Arg(1))
	case strings.EqualFold(d.Arg(0), "DHParameters"):
		return needless("quorate has no DHE cipher suites")
	default:
		return unknownOutcome(d)
	}
}

// convertCertHeader converts a RequestHeader directive that passes the client certificate to the
// workers, or that protects those headers from forgery. It reports whether d is such a directive.
func (w *walker) convertCertHeader(d *source.Directive, s scope, name, value string) (outcome, bool) {
	name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
	format := map[string]string{"ssl-client-cert": "ssl", "ssl-client-escaped-cert": "ssl", "client-cert": "rfc9440"}[name]
	automatic := source.OneOf(name, "ssl-cipher ssl-cipher-usekeysize ssl-session-id")
	isReserved := format != "" || automatic || strings.HasPrefix(name, "ssl-client-")
	switch {
	case !d.Is("RequestHeader"):
	case format != "" && strings.Contains(value, "SSL_CLIENT_CERT"):
		return w.setTLSOption(d, s, "client_cert_headers", format, ""), true
	case value == "" && isReserved:
		return needless("quorate removes this header from client requests"), true
	case automatic && strings.Contains(value, "%{SSL_"):
		return needless("client_cert_headers: ssl also sends the cipher suite and its key size; workers need no session ID"), true
	}
	return outcome{}, false
}

// keyPair is a certificate of a virtual host.
type keyPair struct{ cert, key, chain, password string }

func (p keyPair) object(more ...any) *yaml.Node {
	return result.Object(append([]any{"cert_file", p.cert, "key_file", p.key, "chain_file", p.chain, "key_password_file", p.password}, more...)...)
}

// passwordFile returns the file for the passphrase of a key, or "" if the key is not encrypted. If
// the key cannot be read, a program other than the distribution's prompt implies encryption.
func (c *converter) passwordFile(s *server, h *host, section, key string) string {
	dialog := cmp.Or(h.tls.passPhrase, s.main.tls.passPhrase)
	text, err := c.files.ReadFile(key)
	isEncrypted := bytes.Contains(text, []byte("ENCRYPTED"))
	if err != nil {
		isEncrypted = isPassPhraseProgram(dialog)
	}
	if !isEncrypted {
		return ""
	}
	file := c.SecretPath(path.Base(key) + ".password")
	c.Note(cmp.Or(dialog, h.tls.on), result.Manual, section+".key_password_file", "write the passphrase of "+key+" to "+file)
	return file
}

func isPassPhraseProgram(d *source.Directive) bool {
	return d != nil && !source.OneOf(path.Base(d.Arg(0)), "builtin httpd-ssl-pass-dialog ask-for-passphrase")
}

func handleSSLPassPhraseDialog(w *walker, d *source.Directive, s scope) outcome {
	s.host.tls.passPhrase = d
	return needless("quorate reads the passphrase of an encrypted key from key_password_file")
}
