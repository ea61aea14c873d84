package admin

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"
)

// methods lists every method that a route uses, in the order of the Allow header.
var methods = []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodDelete}

// fallbackPattern matches the requests that no route matches.
const fallbackPattern = "/"

// newRouter returns the handler of a route table.
func (s *Server) newRouter(table []route) http.Handler {
	mux := http.NewServeMux()
	for _, rt := range table {
		if roleRank[rt.role] == 0 && rt.role != roleNone {
			panic("admin: route " + rt.pattern + " declares no role")
		}
		if rt.authorize == nil {
			rt.authorize = s.authorize
		}
		mux.Handle(rt.pattern, &rt)
	}
	mux.HandleFunc(fallbackPattern, func(w http.ResponseWriter, r *http.Request) {
		allowed := allowedMethods(mux, r)
		if len(allowed) == 0 {
			if slices.Contains(methods, r.Method) {
				writeError(w, http.StatusNotFound, "not found", "no endpoint has the path "+r.URL.Path)
				return
			}
			allowed = methods // possibly MCMP from a worker whose proxyList has the wrong port
		}
		list := strings.Join(allowed, ", ")
		w.Header().Set("Allow", list)
		writeError(w, http.StatusMethodNotAllowed, "method not allowed", r.Method+" is not allowed for "+r.URL.Path+"; allowed methods: "+list)
	})
	return mux
}

// allowedMethods lists the methods for which the path of a request has a route.
func allowedMethods(mux *http.ServeMux, r *http.Request) []string {
	return slices.DeleteFunc(slices.Clone(methods), func(method string) bool {
		_, pattern := mux.Handler(&http.Request{Method: method, Host: r.Host, URL: r.URL})
		_, isIntent := intents[path.Base(r.URL.Path)]
		return pattern == fallbackPattern || strings.HasSuffix(pattern, "/{intent}") && !isIntent
	})
}

// ServeHTTP checks the role, the query and the size of the body, and then calls the handler.
func (rt *route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if rt.role == roleNone {
		rt.handler(w, r)
		return
	}
	var invalid error
	if changesState(r) {
		invalid = rt.acceptedParameters().validate(r.URL.RawQuery)
	}
	if invalid == nil {
		invalid = resolveName(rt.pattern, r)
	}
	// An invalid request never reaches the handler, so the dry-run role is enough to receive its
	// validation error.
	role := rt.role
	if rt.dryRunRole != "" && (invalid != nil || isDryRun(r)) {
		role = rt.dryRunRole
	}
	user, ok := rt.authorize(w, r, role)
	switch {
	case !ok:
	case invalid != nil:
		writeBadRequest(w, invalid)
	case changesState(r) && r.ContentLength > rt.maxBody:
		writeBadRequest(w, &http.MaxBytesError{Limit: rt.maxBody})
	default:
		r = r.WithContext(context.WithValue(r.Context(), callerKey{}, user))
		r.Body = http.MaxBytesReader(w, r.Body, rt.maxBody)
		rt.handler(w, r)
	}
}

func changesState(r *http.Request) bool {
	return r.Method != http.MethodGet && r.Method != http.MethodHead
}

// untilShutdown cancels the context of a request when the server shuts down, which ends an event stream.
func (s *Server) untilShutdown(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(s.streams, cancel)()
		next.ServeHTTP(w, r.WithContext(ctx))
	}
}
