package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG3_ReadersGetNoConnectionThatMayLeadToAFormerPrimary(t *testing.T) {
	t.Parallel()
	laterToken := fsm.ReportSites{Host: n2, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Epoch: 9, Claim: 3, InUse: true}}}
	for name, c := range map[string]struct {
		then    func(*log)
		isShown bool
	}{
		"a drain":     {func(l *log) { l.ask("f", "site-b") }, true},
		"a promotion": {func(l *log) { l.claimed("f", "site-b") }, false},
		"a switch":    {func(l *log) { l.failsOver("f", "site-b") }, false},
		"a refused promotion": {func(l *log) {
			l.claimed("f", "site-b")
			l.do(l.driverRefuses("f", fsm.UnableToFailOver))
		}, true},
		"an unknown outcome": {func(l *log) {
			l.claimed("f", "site-b")
			l.do(l.ended("f"), l.giveUp("f"))
		}, false},
		"a promotion that the log lacks": {func(l *log) { l.do(laterToken) }, false},
	} {
		l, keep := connected(t)
		l.do(keep)
		c.then(l)
		a, _ := l.s.Attachment("a")
		_, isShown := l.s.ExportedToReaders(&a)
		equal(t, "shown after "+name, isShown, c.isShown)
	}
}
