package config

import "slices"

// routeCookies are cookies that well-known applications set themselves, and that carry the route.
var routeCookies = []string{"AUTH_SESSION_ID"}

// mergeCookieKeys moves the affinity_cookie of the list item at path to its earlier name,
// session_cookie. Only that name is printed and sent to replicas, because every version can read it.
// The result is the key that the author wrote, for errors.
func (l *loader) mergeCookieKeys(path string, affinityCookie, sessionCookie *string) (key string) {
	key, earlier := path+".affinity_cookie", path+".session_cookie"
	at := l.cfg.positions.get(key)
	if at == nil {
		return earlier
	}
	if l.cfg.positions.contains(earlier) && *sessionCookie != *affinityCookie {
		l.addError(key, "differs from session_cookie: "+quote(*sessionCookie)+", which is an earlier name of this setting", "remove session_cookie")
	}
	l.cfg.positions.set(earlier, *at)
	*sessionCookie, *affinityCookie = *affinityCookie, ""
	return key
}

// checkApplicationCookies validates the cookie names of the application at path.
func (l *loader) checkApplicationCookies(path string, a *Application) {
	key := l.mergeCookieKeys(path, &a.AffinityCookie, &a.SessionCookie)
	l.rejectSessionCookieName(key, a.SessionCookie)
	switch name := a.SessionCookie; {
	case name == "SESSION":
		l.addError(key, "is the cookie of Spring Session, which quorate would overwrite: choose another name, such as ROUTEID", "")
	case name != "" && name == a.RouteCookie:
		l.addError(key, "is also the route_cookie, which the application sets itself", "remove this setting, or choose another name, such as ROUTEID")
	case slices.Contains(routeCookies, name):
		l.warn(key, "is a cookie that the application sets itself: write route_cookie: "+name+" instead")
	}
}

// rejectSessionCookieName refuses an affinity cookie that would overwrite the session ID.
func (l *loader) rejectSessionCookieName(key, name string) {
	if name == l.cfg.Shared.Affinity.Cookie.Or("JSESSIONID") {
		l.addError(key, "is the applications' session cookie: choose another name", "")
	}
}
