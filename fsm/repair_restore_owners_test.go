package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOwnerOutlivesItsRecord(t *testing.T) {
	t.Parallel()
	for name, forget := range map[string]func(*log){
		"a backup without the volume": func(l *log) { l.do(l.upload(backup(t, settled(t).s))) },
		"a deletion":                  func(l *log) { l.done(fsm.DeleteVolume{ID: "v", Cascade: true}) },
	} {
		l := donor(t)
		first := backup(t, l.s)
		l.do(offerOf("old"), takenBy("next"))
		second := backup(t, l.s)
		l.now -= hour // the clock of another leader
		l.do(offerOf("next"), takenBy("last"))
		forget(l)
		l.s = restored(t, l.s)
		for _, file := range [][]byte{second, first} {
			l.do(l.upload(file))
			equal(t, "owners after "+name, l.owners(), owners{volume: "last", snapshot: "last"})
			(&history{T: t, s: l.s}).checkUsage()
		}
	}
}

func TestOwnerOfATransferBeforeTheUpgradeIsKept(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 3)
	empty := backup(t, l.s)
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 1, Host: n1}})
	before := backup(t, l.s)
	l.do(offerOf("old"), takenBy("new"), fsm.FinalizeFormat{Format: 4})
	l.do(l.upload(empty))
	l.do(l.upload(before))
	equal(t, "owner", l.vol("v").ProjectID, "new")
}

func TestOwnerAtTheStorageCorrectsALostLog(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(cloneOf("v", ""), offerOf("old"))
	l.do(l.upload(backup(t, l.s)))
	l.survey(fsm.ReportFound{Owners: []fsm.Owner{{ID: "v", ProjectID: "new", Since: 1}}})
	equal(t, "owner", l.vol("v").ProjectID, "new")
	equal(t, "the earlier owner's clone", l.vol("clone").Status, fsm.StatusError)
	l.refused(takenBy("old"), fsm.ErrNotFound)
}

func TestCorrectedOwnerKeepsTheResultOfAFailover(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.do(l.upload(backup(t, l.s)))
	l.committed("f1", "site-b", fsm.VolumeResult{VolumeID: "v", ProviderLocation: "at site-b"})
	l.survey(fsm.ReportFound{Owners: []fsm.Owner{{ID: "v", ProjectID: "new", Since: 1}}})
	equal(t, "owner", l.vol("v").ProjectID, "new")
	equal(t, "location", l.vol("v").ProviderLocation, "at site-b")
}

func TestOwnerInCinderOverrulesThatOfAnEarlierDeployment(t *testing.T) {
	t.Parallel()
	l := importedAt(t, "default")
	for _, c := range []struct {
		since fsm.Time
		want  string
	}{
		{since: l.now - hour, want: l.vol("c-plain").ProjectID},
		{since: l.now + hour, want: "found"},
	} {
		l.do(l.upload(backup(t, l.s)))
		l.survey(fsm.ReportFound{Owners: []fsm.Owner{{ID: "c-plain", ProjectID: "found", Since: c.since}}})
		equal(t, "owner", l.vol("c-plain").ProjectID, c.want)
	}
}
