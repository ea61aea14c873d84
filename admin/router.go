package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

// methods lists every method that a route uses, in the order of the Allow header.
var methods = []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodDelete}

// fallbackPattern matches the requests that no route matches.
const fallbackPattern = "/"

// newRouter returns the handler of a route table.
func (s *Server) newRouter(table []route) http.Handler {
	mux := http.NewServeMux()
	for _, rt := range table {
		if api.RoleRank[rt.role] == 0 && rt.role != api.RoleNone {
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
				WriteError(w, endpoint.Errorf(endpoint.UnknownEndpoint, "no endpoint has the path %s", r.URL.Path))
				return
			}
			allowed = methods // possibly MCMP from a worker whose proxyList has the wrong port
		}
		list := strings.Join(allowed, ", ")
		w.Header().Set("Allow", list)
		WriteError(w, endpoint.Errorf(endpoint.MethodNotAllowed, "%s is not allowed for %s; allowed methods: %s", r.Method, r.URL.Path, list))
	})
	return mux
}

// allowedMethods lists the methods for which the path of a request has a route.
func allowedMethods(mux *http.ServeMux, r *http.Request) []string {
	return slices.DeleteFunc(slices.Clone(methods), func(method string) bool {
		_, pattern := mux.Handler(&http.Request{Method: method, Host: r.Host, URL: r.URL})
		return pattern == fallbackPattern
	})
}

// ServeHTTP calls the handler if the request passes the route's checks.
func (rt *route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if rt.role == api.RoleNone {
		rt.handler(w, r)
		return
	}
	user, err := rt.check(w, r)
	if err != nil {
		WriteError(w, err)
		return
	}
	ctx := context.WithValue(r.Context(), callerKey{}, user)
	r = r.WithContext(context.WithValue(ctx, authorizerKey{}, rt.authorize))
	r.Body = http.MaxBytesReader(w, r.Body, rt.maxBody())
	rt.handler(w, r)
}

// check checks the role, the query and the size of the body, and returns the caller.
func (rt *route) check(w http.ResponseWriter, r *http.Request) (caller, error) {
	var invalid error
	if changesState(r) {
		invalid = rt.acceptedParameters().validate(r.URL.RawQuery)
	}
	if invalid == nil {
		invalid = resolveName(rt.pattern, r)
	}
	// An invalid request never reaches the handler, so the dry-run role is enough to receive its
	// validation error.
	need := permission{role: rt.role, admitsDeploy: rt.endpoint.AdmitsDeploy}
	if rt.endpoint.DryRunRole != "" && (invalid != nil || isDryRun(r)) {
		need.role = rt.endpoint.DryRunRole
	}
	user, err := rt.authorize(w, r, need)
	switch {
	case err != nil:
		return user, err
	case invalid != nil:
		return user, invalid
	case changesState(r) && r.ContentLength > rt.maxBody():
		return user, &http.MaxBytesError{Limit: rt.maxBody()}
	}
	return user, nil
}

func (rt *route) maxBody() int64 { return cmp.Or(rt.endpoint.MaxBody, endpoint.DefaultMaxBody) }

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
