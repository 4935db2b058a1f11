package evidence

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// line is one journal entry with its position.
type line struct {
	file.JournalEntry

	site   string
	number int
}

func (l line) where() string { return fmt.Sprintf("sites/%s/journal:%d", l.site, l.number) }

func (l line) token() driverhost.Token { return driverhost.Token{Epoch: l.Epoch, Claim: l.Claim} }

func (l line) ok() bool { return l.Outcome == file.OutcomeOK }

func (l line) starts() bool {
	return l.Call == file.CallPromote && l.Phase == file.PhaseStart && l.ok()
}

func (l line) ends() bool { return l.Call == file.CallPromote && l.Phase == file.PhaseEnd }

// undone reports whether the entry is the driver's guarantee that nothing is promoted.
func (l line) undone() bool {
	return l.ends() && l.Outcome == driverhost.ErrUnableToFailOver.Error()
}

// lines returns the entries of all journals, ordered by time. All nodes run on one machine
// and share its clock.
func (e *Evidence) lines() []line {
	var all []line
	for site, entries := range e.Journals {
		for i, entry := range entries {
			if !entry.Torn {
				all = append(all, line{entry, site, i + 1})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b line) int {
		return cmp.Or(cmp.Compare(a.MonoNS, b.MonoNS), cmp.Compare(a.site, b.site), cmp.Compare(a.number, b.number))
	})
	return all
}

// checkJournals uses the journals of the sites to check G3, G16 and the fencing tokens.
func (e *Evidence) checkJournals(found *Verdict) {
	lines := e.lines()
	singleSite(lines, found)
	oneExecutor(lines, found)
	for site := range e.Journals {
		tokensGrow(site, lines, found)
	}
}

// singleSite checks G3. Once a promotion to an epoch has started, no site may receive a
// call from an older epoch, not even one that the storage rejects. That ends only if the
// driver guarantees that nothing is promoted.
func singleSite(lines []line, found *Verdict) {
	promoted := map[string]line{} // by failover: the first start that was not undone
	for _, l := range lines {
		switch {
		case l.starts():
			if _, begun := promoted[l.Failover]; !begun {
				promoted[l.Failover] = l
			}
		case l.undone():
			delete(promoted, l.Failover)
		}
		for _, p := range promoted {
			if l.Epoch < p.Epoch {
				found.add("G3", l.where(), "%s of epoch %d by %s (%s), %d ms after the promotion to epoch %d began (%s)",
					l.Call, l.Epoch, l.Host, l.Outcome, (l.MonoNS-p.MonoNS)/1e6, p.Epoch, p.where())
			}
		}
	}
}

// oneExecutor checks G16: no promotion has an effect after one with a later claim has
// begun.
func oneExecutor(lines []line, found *Verdict) {
	var latest line
	for _, l := range lines {
		if l.Call != file.CallPromote || !l.ok() {
			continue
		}
		if l.token().Less(latest.token()) {
			found.add("G16", l.where(), "promotion by %s under epoch %d claim %d has effect after one under epoch %d claim %d began (%s)",
				l.Host, l.Epoch, l.Claim, latest.Epoch, latest.Claim, latest.where())
		}
		if latest.token().Less(l.token()) {
			latest = l
		}
	}
}

// tokensGrow checks that no call has an effect at a site with a lower token than the site
// has seen. A planned failover that was undone does not raise the token.
func tokensGrow(site string, lines []line, found *Verdict) {
	undone := map[string]bool{}
	for _, l := range lines {
		if l.undone() {
			undone[l.Failover] = true
		}
	}
	var raised line
	for _, l := range lines {
		if l.site != site || !l.ok() || undone[l.Failover] && l.Failover != "" {
			continue
		}
		if l.token().Less(raised.token()) {
			found.add("fencing token", l.where(), "%s by %s has effect under epoch %d claim %d, below epoch %d claim %d (%s)",
				l.Call, l.Host, l.Epoch, l.Claim, raised.Epoch, raised.Claim, raised.where())
			continue
		}
		raised = l
	}
}
