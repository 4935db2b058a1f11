package sim

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// tokens are what the sites of an array remember. Array.mu guards them.
type tokens struct {
	seen   map[string]driverhost.Token // by site: the greatest token
	since  map[string]driverhost.Token // by site: token with which it was opened for writes
	raised driverhost.Token            // token set by another log; zero if there is no other log
	shown  map[uint64]driverhost.Token // by incarnation: the greatest token with which a call had an effect
	ahead  map[driverhost.Token]bool   // of promotions that were claimed before a recovered deployment used the storage
}

// sites returns the sites of every array.
func sites() []string { return []string{fsm.DefaultBackendID, "site-b", "site-c"} }

func (c *call) token() driverhost.Token { return driverhost.Token{Epoch: c.epoch, Claim: c.claim} }

// see records the token of a call at the sites that it uses. The caller holds a.mu.
func (a *Array) see(c *call) {
	for _, id := range sites() {
		if (c.kind == promoteCall || id == a.promoted) && a.tokens.seen[id].Less(c.token()) {
			a.tokens.seen[id] = c.token()
		}
	}
}

// Sites is the [driverhost.SiteReader] of an array.
func (a *Array) Sites(context.Context) ([]driverhost.SiteReport, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var all []driverhost.SiteReport
	for _, id := range sites() {
		all = append(all, driverhost.SiteReport{
			BackendID: id, Identity: a.name + " " + id, Token: a.tokens.seen[id], InUse: id == a.promoted, Since: a.tokens.since[id],
		})
	}
	return all, nil
}

// groupSite returns the site of a service's last call for a volume in a group.
func (a *Array) groupSite(host string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.groupCalls[host]
}

// withdraw records that a call to promote has promoted nothing.
func (a *Array) withdraw(c *call) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if in := c.in().number; a.promoteTo[in] == c.epoch {
		a.promoteTo[in] = c.epoch - 1
	}
}
