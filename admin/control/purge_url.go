package control

import (
	"net/url"
	"strings"

	"golang.org/x/net/idna"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// parsePurge converts the URL prefix of a request to a purge. It ignores the scheme, the port, the
// query and the fragment.
func parsePurge(urlPrefix string) (purge fsm.Purge, err error) {
	text, _, _ := strings.Cut(strings.TrimSpace(urlPrefix), "#")
	text, _, _ = strings.Cut(text, "?")
	if !strings.HasPrefix(text, "/") {
		scheme, rest, hasScheme := strings.Cut(text, "://")
		if hasScheme && !strings.Contains(scheme, "/") {
			text = rest
		}
		authority, path, _ := strings.Cut(text, "/")
		text = "/" + path
		purge.Host, err = parsePurgeHost(authority)
		if err != nil {
			return purge, err
		}
	}
	purge.Prefix, err = parsePurgePath(text)
	return purge, err
}

func parsePurgeHost(authority string) (string, error) {
	u, err := url.Parse("http://" + authority)
	if err != nil || u.User != nil {
		return "", invalidPurgeHost(authority)
	}
	host := fsm.CanonicalHost(u.Host)
	ascii, err := idna.Lookup.ToASCII(host)
	if err == nil { // it fails for addresses, and for names with an underscore
		host = ascii
	}
	isInvalid := func(r rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789.-_:[]", r) }
	if host == "" || len(host) > fsm.MaxPurgeHost || strings.ContainsFunc(host, isInvalid) {
		return "", invalidPurgeHost(authority)
	}
	return host, nil
}

func invalidPurgeHost(authority string) error {
	return api.InvalidField("url_prefix", "%.300q is not a host name: write HOST/PATH, or only /PATH for all hosts", authority)
}

// parsePurgePath decodes a path as routing does. It refuses a path whose decoded form depends on the
// settings of a replica or a rule, because the purge could then succeed without matching anything.
func parsePurgePath(text string) (string, error) {
	// A final * adds nothing to a prefix, but other caches require it.
	text = strings.ReplaceAll(strings.TrimSuffix(text, "*"), " ", "%20")
	path, why := route.ParsePath(text, route.PathOptions{KeepBackslash: true})
	switch {
	case why != route.None:
		return "", api.InvalidField("url_prefix", "the path is not valid: %s; correct it, or end the prefix before that part", why)
	case path.Collapsed != "":
		return "", api.InvalidField("url_prefix", "the path has an empty segment (//); remove a slash, or end the prefix before that part")
	case len(path.Match) > fsm.MaxPurgePrefix:
		return "", api.InvalidField("url_prefix", "the path is %d bytes long; the limit is %d bytes", len(path.Match), fsm.MaxPurgePrefix)
	}
	return path.Match, nil
}
