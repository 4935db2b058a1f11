package ui

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// sheet is what a page shows.
type sheet struct {
	Title   string
	Here    string          // path of the entry in the navigation
	Say     advice.Sentence // what is true
	Next    []step          // what to do next
	Buttons []button        // what else a user can do
	Inner   []button        // those that the body shows
	Body    any

	Countdowns []countdown

	frame // set by render
}

// Denied returns the policies for whose lack a button of the page is disabled.
func (s sheet) Denied() (policies []string) {
	for _, b := range slices.Concat(s.Buttons, s.Inner, buttonsOf(s.Next)) {
		if b.Denied != "" && !slices.Contains(policies, b.Denied) {
			policies = append(policies, b.Denied)
		}
	}
	return policies
}

// frame is what all pages show around their content.
type frame struct {
	Node    string
	Release string
	At      time.Time
	Age     string // of the content, while the leader is slow; otherwise empty
	Quorum  advice.Sentence
	User    string
	MayAct  bool // the caller may request failovers
	LogOut  bool // the caller has a session to end
	Tenant  bool // the caller may see volumes at most, and not the deployment
	Stream  string
	Others  []door // the same page on other nodes

	Leaderless bool // the content may be outdated
	IsForm     bool // its warnings keep their colours when it is outdated
}

// door is a way to the pages of another node.
type door struct{ Node, URL string }

// doors returns the ways to the nodes that answer, except this one.
func (l *look) doors(x *web.Exchange) (all []door) {
	scheme := "http"
	if x.Request.TLS != nil {
		scheme = "https"
	}
	for _, p := range l.peers {
		if p.Alive && p.API != "" && p.ID != l.status.Node {
			at := url.URL{Scheme: scheme, Host: p.API, Path: root}
			all = append(all, door{Node: p.ID, URL: at.String()})
		}
	}
	return all
}

// frameOf returns the frame of a page.
func (l *look) frameOf(x *web.Exchange) frame {
	_, loggedIn := sessionOf(x)
	age := ""
	if l.slow {
		age = rounded(time.Since(l.at).Round(time.Second))
	}
	return frame{
		Age: age, Node: l.status.Node, Release: l.status.Version, At: l.at, Quorum: l.quorum.Count(), User: cmp.Or(x.UserName, x.User), LogOut: loggedIn,
		Tenant: isTenant(x), Leaderless: !l.led,
		MayAct: x.Allowed(mayFailOver) == nil, Others: l.doors(x), Stream: root + "/live" + x.Request.URL.EscapedPath()[len(root):],
	}
}

// sheetOf returns a view as the caller sees it now.
func (h *Handlers) sheetOf(x *web.Exchange, v view) (sheet, *look, error) {
	l, err := h.look(x)
	if err != nil {
		return sheet{}, nil, err
	}
	s, err := v.show(x, l)
	if err != nil {
		return sheet{}, nil, err
	}
	l.equip(x, s.Next)
	s.frame = l.frameOf(x)
	return s, l, nil
}

// showView answers with a page.
func (h *Handlers) showView(x *web.Exchange, v view) error {
	s, _, err := h.sheetOf(x, v)
	if err != nil {
		return err
	}
	return h.render(x, http.StatusOK, v.name, s)
}

// report returns the handler of a page that does not follow the state, and may wait for the leader.
func (h *Handlers) report(show func(*web.Exchange, *look) error) web.Handler {
	return func(x *web.Exchange) error {
		return x.Within(patience, func() error {
			l, err := h.look(x)
			if err != nil {
				return err
			}
			return show(x, l)
		})
	}
}

// renderForm answers with a page that is not live, because new content would disturb a user who fills it in.
func (h *Handlers) renderForm(x *web.Exchange, l *look, status int, name string, s sheet) error {
	s.frame = l.frameOf(x)
	s.IsForm = true
	return h.renderWithoutStream(x, l, status, name, s)
}

// renderReport answers with a page that is not live, and that only informs.
func (h *Handlers) renderReport(x *web.Exchange, l *look, name string, s sheet) error {
	s.frame = l.frameOf(x)
	return h.renderWithoutStream(x, l, http.StatusOK, name, s)
}

func (h *Handlers) renderWithoutStream(x *web.Exchange, l *look, status int, name string, s sheet) error {
	s.Here = cmp.Or(s.Here, root)
	s.Stream = ""
	l.equip(x, s.Next)
	return h.render(x, status, name, s)
}

// render answers with a page from a template.
func (h *Handlers) render(x *web.Exchange, status int, name string, data any) error {
	return h.renderPart(x, status, name, "page", data)
}

// renderPart is like render, for a template that has another whole page.
func (h *Handlers) renderPart(x *web.Exchange, status int, name, part string, data any) error {
	text, err := h.fill(x, name, part, data)
	if err != nil {
		return err
	}
	protect(x)
	x.Header().Set("Cache-Control", "no-store")
	x.Bytes(status, web.TypeHTML, []byte(text))
	return nil
}

// protect sets the headers that limit what a page can do. A page can load only from this
// node, and holds no script and no style of its own. So a text that slipped through as HTML
// could do nothing.
func protect(x *web.Exchange) {
	header := x.Header()
	header.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "+
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "same-origin")
	header.Set("Cross-Origin-Opener-Policy", "same-origin")
}
