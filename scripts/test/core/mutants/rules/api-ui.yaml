- name: form-of-another-site
  guarantee: trust
  rule: a form that another site has sent changes nothing
  new: 'if x.Request.Header.Get("Origin") == "null" {'
  tests: [./api/internal/ui FailoverFromThePage]

- name: session-opens-the-api
  guarantee: trust
  rule: the cookie of the pages is no token for the API, which checks no origin
  new: 'if x.Request.Header.Get(headerToken) != "" {'
  tests: [./api/internal/ui LogIn]

- name: forced-without-confirmation
  guarantee: trust
  rule: a forced failover from the page needs the cluster's name
  new: 'if r.Asked.Mode != client.Planned && form.Get("confirm") == "" && !r.confirmed(form, r.Asked.Cluster) {'
  tests: [./api/internal/ui FailoverFromThePage]

- name: login-leads-elsewhere
  guarantee: trust
  rule: after a login the browser stays on this node
  new: 'if u, err := url.Parse(path); err != nil || u.Scheme != "" || !Owns(u.Path) || strings.Contains(path, `\`) {'
  tests: [./api/internal/ui LogIn]

- name: live-pages-without-bound
  guarantee: limits
  rule: one user follows the state with a few pages only
  new: 'if err := x.Hold(web.NewShares("", 1, 1)); err != nil {'
  tests: [./api/internal/ui LivePages]

- name: abandoned-site-is-requested
  guarantee: G20
  rule: the page requests no failover for a browser that has left before
  new: 'if false {'
  tests: [./api/internal/ui ABrowserThatHasLeft]

- name: site-without-confirmation
  guarantee: G17
  rule: a forced failover of a site needs its name
  new: 'if needsConfirmation && o.Servers {'
  tests: [./api/internal/ui FormsRefuse]

- name: old-form-moves-a-site
  guarantee: G17
  rule: a confirmation covers only the clusters that the plan has shown
  new: 'if false {'
  tests: [./api/internal/ui AnOldFormOfASite]

- name: page-discards-without-consent
  guarantee: G17
  rule: the page discards nothing without the cluster's name
  new: 'if err := confirm(e.Values, cl.Name); false {'
  tests: [./api/internal/ui FormsRefuse]

- name: live-page-outlives-its-session
  guarantee: trust
  rule: a logout ends the live pages of its session
  new: '_ = cancel'
  tests: [./api/internal/ui LogOutEndsTheSessionOnEveryNode]
