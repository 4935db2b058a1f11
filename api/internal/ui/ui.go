package ui

import (
	"context"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/auth/session"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// root is the path of all pages.
const root = "/ui"

//go:embed assets templates
var files embed.FS

// Config holds what the pages need. All fields but LogIn are required.
type Config struct {
	// Inside returns a handler for further requests of an exchange's caller.
	Inside func(x *web.Exchange) http.Handler

	// Changed returns a channel that closes at the next change of the replicated state.
	Changed func() <-chan struct{}

	// LogIn returns a token for a user with a password. Nil means that users must bring a
	// token.
	LogIn func(context.Context, auth.Login) (token string, err error)

	Sessions *session.Store
}

// Limits on the pages that follow the state. Each one reads it up to five times a second.
const (
	maxLive      = 128
	maxLiveOfOne = 16
)

// Handlers answer the requests of browsers.
type Handlers struct {
	Config

	pages  map[string]func() (*template.Template, error) // by name; parsed at first use, because most nodes show no page
	assets map[string]asset                              // by file name
	live   *web.Shares

	// The last good views of callers who see all projects, and of one who does not.
	lastGood, lastGoodOfProject atomic.Pointer[goodView]
}

// New returns the handlers. An error means a bug in the templates.
func New(cfg Config) (*Handlers, error) {
	h := &Handlers{Config: cfg, pages: map[string]func() (*template.Template, error){}, live: web.NewShares("live pages", maxLive, maxLiveOfOne)}
	var err error
	if h.assets, err = readAssets(); err != nil {
		return nil, fmt.Errorf("assets of the pages: %w", err)
	}
	pages := []string{"protection", "volumes", "volume", "instances", "instance", "copies", "refused", "request", "servers", "forms/site", "forms/action"}
	for _, v := range views() {
		pages = append(pages, v.name)
	}
	for _, f := range forms() {
		pages = append(pages, f.template())
	}
	for _, name := range pages {
		h.pages[name] = sync.OnceValues(func() (*template.Template, error) {
			return h.parse("shared/page", "shared/cluster", "shared/servers", "shared/form", "shared/lag", "shared/auto", "shared/volumes", "shared/sections", name)
		})
	}
	return h, nil
}

// Owns reports whether a path belongs to the pages.
func Owns(path string) bool { return path == root || strings.HasPrefix(path, root+"/") }

// view is a page that shows a part of the state, and follows it.
type view struct {
	name     string   // of its template
	path     string   // below root, in the router's notation
	policies []string // beside those of every view
	costly   bool     // it looks at every record of a kind, so it follows the clock and not each change
	show     func(x *web.Exchange, l *look) (sheet, error)
}

// views returns all pages that show a part of the state.
func views() []view {
	return []view{
		{name: "overview", path: "", show: showOverview},
		{name: "cluster", path: "/clusters/:name", show: ofCluster(showCluster)},
		{name: "failovers", path: "/failovers", show: unlessTroubled(showFailovers)},
		{name: "failover", path: "/failovers/:id", show: showFailover},
		{name: "run", path: "/runs/:id", policies: []string{"lockstep:runs:get"}, show: showRun},
		{name: "drill", path: "/drills/:id", policies: []string{"lockstep:runs:get"}, show: showDrill},
		{name: "drills", path: "/drills", policies: []string{"lockstep:runs:get"}, costly: true, show: showAllDrills},
		{name: "drills", path: "/clusters/:name/drills", policies: []string{"lockstep:runs:get"}, show: ofCluster(showDrills)},
		{name: "rescue", path: "/clusters/:name/rescues/:id", policies: []string{mayListLost}, show: ofCluster(showRescue)},
		{name: "rescues", path: "/clusters/:name/rescues", policies: []string{mayListLost}, costly: true, show: ofCluster(showRescues)},
		{name: "guide", path: "/clusters/:name/failback", costly: true, show: ofCluster(showGuide)},
		{name: "site", path: "/sites/:site", show: showSite},
		{name: "auto", path: "/auto", show: showAuto},
		{name: "nodes", path: "/nodes", show: showNodes},
		{name: "attachments", path: "/attachments", policies: []string{"lockstep:attachments:get"}, costly: true, show: unlessTroubled(showAttachments)},
	}
}

// Routes returns the routes of the pages. Each view has two: the page, and the stream that
// keeps it current.
func (h *Handlers) Routes() []web.Route {
	const get, post = http.MethodGet, http.MethodPost
	look := lookPolicies()
	with := func(more ...string) web.Access { return web.Needs(slices.Concat(look, more)...) }
	request, steer := with(mayFailOver), web.Needs("lockstep:runs:get", "lockstep:runs:update")

	routes := []web.Route{
		{Method: get, Path: root + "/assets/:file", Access: web.Anyone(), Handle: h.showAsset},
		{Method: get, Path: root + "/login", Access: web.Anyone(), Handle: h.showLogin},
		{Method: post, Path: root + "/login", Access: web.Anyone(), Handle: change(h.logIn)},
		{Method: post, Path: root + "/logout", Access: web.Anyone(), Handle: change(h.logOut)},
		{Method: get, Path: root + "/clusters/:name/failover", Access: request, Handle: h.newRequest},
		{Method: post, Path: root + "/clusters/:name/failover", Access: request, Handle: change(h.sendRequest)},
		{Method: get, Path: root + "/sites/:site/failover", Access: request, Handle: h.openSite},
		{Method: post, Path: root + "/sites/:site/failover", Access: request, Handle: change(h.sendSite)},
		{Method: post, Path: root + "/drills/:id/abandon", Access: steer, Handle: h.steer((*client.Client).AbandonDrill)},
		{Method: post, Path: root + "/failovers/:id/abort", Access: web.Needs("lockstep:failovers:abort"), Handle: change(h.abort)},
		{Method: get, Path: root + "/failovers/:id/postmortem.md", Access: web.Needs("lockstep:failovers:get"), Handle: h.export},
		{Method: get, Path: root + "/drills/:id/report.md", Access: web.Needs("lockstep:runs:get"), Handle: h.exportDrill},
		{Method: get, Path: root + "/protection", Access: with("volume:get_all", "lockstep:servers:get"), Waits: true, Handle: h.showProtection},
		{Method: get, Path: root + "/volumes", Access: web.Needs("volume:get_all"), Waits: true, Handle: h.report(h.showVolumes)},
		{Method: get, Path: root + "/volumes/:id", Access: web.Needs("volume:get_all"), Waits: true, Handle: h.report(h.showVolume)},
		{Method: get, Path: root + "/instances", Access: with("volume:get_all", "lockstep:servers:get"), Waits: true, Handle: h.report(h.showInstances)},
		{Method: get, Path: root + "/instances/:id", Access: with("volume:get_all", "lockstep:servers:get"), Waits: true, Handle: h.report(h.showInstance)},
		{Method: post, Path: root + "/auto/:id/pause", Access: web.Needs(mayPause), Handle: change(h.pausePolicy)},
		{Method: get, Path: root + "/clusters/:name/servers", Access: with("lockstep:servers:get"), Waits: true, Handle: h.showServers},
		{Method: post, Path: root + "/clusters/:name/servers", Access: with(mayFollow), Handle: change(h.sendFollow)},
		{Method: post, Path: root + "/runs/:id/retry", Access: steer, Handle: h.steer((*client.Client).RetryRun)},
		{Method: post, Path: root + "/runs/:id/skip", Access: steer, Handle: h.steer((*client.Client).SkipStep)},
		{Method: post, Path: root + "/runs/:id/cancel", Access: steer, Handle: h.steer((*client.Client).CancelRun)},
	}

	for _, f := range forms() {
		path := root + "/clusters/:name/" + f.name
		routes = append(routes,
			web.Route{Method: get, Path: path, Access: with(f.toOpen), Handle: h.openForm(f)},
			web.Route{Method: post, Path: path, Access: with(f.toSend), Handle: h.sendForm(f)},
		)
	}
	for _, a := range actions() {
		routes = append(routes, a.routes(h, look)...)
	}
	routes = append(routes, h.copyRoutes()...)

	for _, v := range views() {
		access := with(v.policies...)
		routes = append(routes,
			web.Route{Method: get, Path: root + v.path, Access: access, Handle: func(x *web.Exchange) error { return h.showView(x, v) }},
			web.Route{Method: get, Path: root + "/live" + v.path, Access: access, Waits: true, Handle: h.stream(v)},
		)
	}
	return routes
}
