package api

import (
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cinder"
	"github.com/lockstep-storage/lockstep/api/internal/ui"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// plainRoutes returns the routes for monitors and peers, and the description of the API.
func (s *Server) plainRoutes() []web.Route {
	return []web.Route{
		{Method: http.MethodGet, Path: "/livez", Access: web.Anyone(), Handle: s.livez},
		{Method: http.MethodGet, Path: "/readyz", Access: web.Anyone(), Handle: s.readyz},
		{Method: http.MethodGet, Path: "/healthcheck", Access: web.Anyone(), Handle: s.healthcheck},
		{Method: http.MethodHead, Path: "/healthcheck", Access: web.Anyone(), Handle: s.healthcheck},
		{Method: http.MethodGet, Path: "/metrics", Access: web.Needs("lockstep:metrics"), Handle: s.showMetrics},
		{Method: http.MethodGet, Path: "/v1/openapi.json", Access: web.Anyone(), Handle: s.showDescription},
		{Method: http.MethodPost, Path: "/internal/v1/:method", Access: web.Anyone(), OfNodes: true, Handle: s.answerPeer},
	}
}

// newRouter returns the router for all requests. [cinder.TakeProject] has already removed
// the project from Cinder's paths.
func (s *Server) newRouter() *httprouter.Router {
	router := &httprouter.Router{HandleMethodNotAllowed: true, HandleOPTIONS: true}
	router.GlobalOPTIONS = s.unrouted(s.cinder.Options)
	router.MethodNotAllowed = s.unrouted(s.methodNotAllowed)
	router.NotFound = s.unrouted(s.notFound)

	for _, rt := range s.routes {
		serve := rt.Serve
		if serve == nil {
			serve = func(x *web.Exchange) error { return x.Serve(rt) }
		}

		handle := func(w http.ResponseWriter, _ *http.Request, params httprouter.Params) {
			s.answer(w, func(x *web.Exchange) error {
				x.Params, x.Route = params, rt.Path
				return serve(x)
			})
		}
		router.Handle(rt.Method, rt.Path, handle)
		if rt.Method == http.MethodGet && rt.Path != "/healthcheck" { // /healthcheck has its own HEAD route
			router.Handle(http.MethodHead, rt.Path, handle) // same access rules as GET
		}
	}
	return router
}

// unrouted wraps a handler of requests without a route for the router.
func (s *Server) unrouted(handle web.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { s.answer(w, handle) })
}

// answer calls a handler with the exchange that the router passes on, and turns its error
// into an answer.
func (s *Server) answer(w http.ResponseWriter, handle web.Handler) {
	x, ok := w.(*web.Exchange)
	if !ok {
		http.Error(w, web.MsgInternal, http.StatusInternalServerError)
		return
	}
	if err := handle(x); err != nil {
		s.refuse(x, err)
	}
}

// methodNotAllowed answers a request whose path exists only for other methods.
func (s *Server) methodNotAllowed(x *web.Exchange) error {
	if cinder.Owns(x.Request.URL.Path) {
		return s.cinder.MethodNotAllowed(x)
	}
	if ui.Owns(x.Request.URL.Path) && x.Request.Method == http.MethodGet {
		return ui.OnlyAForm()
	}
	return web.NewFault(http.StatusMethodNotAllowed, "%s is not allowed here; allowed: %s", x.Request.Method, x.Header().Get("Allow"))
}

// notFound answers a request for an unknown path.
func (s *Server) notFound(x *web.Exchange) error {
	if ui.Owns(x.Request.URL.Path) {
		return ui.NotFound(x)
	}
	if path := x.Request.URL.Path; strings.HasPrefix(path, "/v1/") || strings.HasPrefix(path, "/internal/") {
		fault := web.NewFault(http.StatusNotFound, "There is no route %s.", path)
		return web.WithCause(fault, web.Cause{Code: client.CodeUnknownRoute})
	}
	return s.cinder.NotFound(x)
}
