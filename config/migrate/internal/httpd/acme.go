package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the directives of mod_md.

// handleMDomain converts MDomain, MDMember and the arguments of <MDomainSet>. By default, httpd also
// manages the other names of a virtual host that has a managed name.
func handleMDomain(w *walker, d *source.Directive, _ scope) outcome {
	return w.later(d, func() outcome {
		names := slices.DeleteFunc(strings.Fields(strings.ToLower(strings.Join(d.Args, " "))), func(n string) bool { return n == "auto" || n == "manual" })
		for _, h := range w.server.hosts {
			if slices.ContainsFunc(h.names, func(n string) bool { return slices.Contains(names, n) }) {
				h.tls.managed = len(h.tls.certs) == 0
				if !slices.Contains(d.Args, "manual") {
					names = appendNew(names, h.names...)
				}
			}
		}
		plain := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return strings.ContainsAny(n, "*?") })
		if len(plain) < len(names) {
			w.conv.Note(d, result.Manual, "shared.acme.hosts", "wildcard names were omitted: add them when you have configured acme.dns")
		}
		w.server.managedNames = appendNew(w.server.managedNames, plain...)
		if len(plain) == 0 {
			return manual("shared.acme.hosts", "no name remains")
		}
		file := w.conv.SecretPath("acme-key")
		w.conv.Doc.List("shared.acme.hosts", w.server.managedNames, d.Where())
		w.conv.Doc.Set("acme.key_file", file, "encrypts the private keys")
		if w.conv.Doc.Get("shared.acme.accept_terms") == nil {
			w.conv.Note(d, result.Manual, "shared.acme.accept_terms", "read the CA's terms of service, then set this to true")
		}
		return manual("shared.acme.hosts", "quorate orders new certificates; generate the key that protects them: quorate secret --out "+file)
	})
}

// acmeHandler returns a handler that copies its argument to a key of shared.acme. The aliases map
// httpd's keywords to quorate's values.
func acmeHandler(key string, aliases map[string]string) handler {
	return valueHandler(result.Converted, "shared.acme."+key, func(d *source.Directive) (string, string, bool) {
		return cmp.Or(aliases[strings.ToLower(d.Arg(0))], d.Arg(0)), "", true
	})
}

func handleMDCertificateAgreement(w *walker, d *source.Directive, _ scope) outcome {
	w.conv.Set(d, "shared.acme.accept_terms", "true")
	return converted("shared.acme.accept_terms", "")
}

func handleMDCAChallenges(w *walker, d *source.Directive, _ scope) outcome {
	supported := slices.DeleteFunc(appendNew(nil, d.Args...), func(c string) bool { return c != "http-01" && c != "tls-alpn-01" })
	if len(supported) == 0 {
		return manual("shared.acme.challenges", "for dns-01, list it here and configure acme.dns")
	}
	w.conv.Doc.List("shared.acme.challenges", supported, d.Where())
	return converted("shared.acme.challenges", "")
}

func handleMDExternalAccountBinding(w *walker, d *source.Directive, _ scope) outcome {
	if len(d.Args) != 2 {
		return manual("shared.acme.eab_key_id", "set the key ID here, and write the MAC key to acme.eab_key_file")
	}
	w.conv.Doc.Set("shared.acme.eab_key_id", d.Arg(0), d.Where())
	w.conv.Secret(d, "acme.eab_key_file", "acme-eab-key", d.Arg(1))
	return reportedElsewhere
}

func handleMDRequireHTTPS(w *walker, d *source.Directive, _ scope) outcome {
	if isOff(d.Arg(0)) {
		return needless("")
	}
	w.afterListeners = append(w.afterListeners, func() {
		for _, h := range w.server.hosts {
			if !slices.ContainsFunc(h.names, func(n string) bool { return slices.Contains(w.server.managedNames, n) }) {
				continue
			}
			h.always = append(h.always, ruleWith(d.Where(), everything, "redirect_to_https", "true"))
			if strings.EqualFold(d.Arg(0), "permanent") && h.tls.on != nil {
				h.top.response = slices.Insert(h.top.response, 0, headerChange{from: d.Where(), action: "set", name: "Strict-Transport-Security", value: "max-age=15768000", when: everything})
			}
		}
	})
	return converted("shared.rules[].redirect_to_https", "the status is 308")
}
