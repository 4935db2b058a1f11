package fsm_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// conditionCase gives the volume v one condition.
type conditionCase struct {
	name  string
	cause func(*log)
}

func conditionCases() []conditionCase {
	failsOverWith := func(result fsm.VolumeResult) func(*log) {
		return func(l *log) {
			l.ask("f1", "site-b")
			l.promotesWith("f1", fsm.OldSiteClosed, result)
			l.do(fsm.SetClusterDisabled{Cluster: dev})
		}
	}
	return []conditionCase{
		{"none", func(*log) {}},
		{"retained", func(l *log) { l.do(retainAll(), fsm.DeleteVolume{ID: "v", Cascade: true}) }},
		{"failover_pending", failsOverWith(fsm.VolumeResult{VolumeID: "v", Failed: true, PendingAt: "site-b"})},
		{"left_behind", failsOverWith(fsm.VolumeResult{VolumeID: "v", Failed: true})},
		{"rolling_back", func(l *log) {
			l.do(attachTo("db", "v"))
			l.takesPoint("p1", "default", "site-b")
			l.do(fsm.RequestRollback{Cluster: dev, Set: "db", Point: "p1", Volumes: []string{"v"}, KeepAs: fsm.KeptPrefix + "1"}, detachFromDB("v"))
		}},
		{"blocked", func(l *log) {
			l.done(reimage("v", "image"))
			l.failsOver("f1", "site-b")
			l.do(fsm.SetClusterDisabled{Cluster: dev})
		}},
		{"unsurveyed", func(l *log) {
			l.losesItsLog()
			l.do(fsm.ConfirmVolumes{All: true})
		}},
		{"unconfirmed_owner", func(l *log) {
			l.losesItsLog()
			l.survey(fsm.ReportFound{})
		}},
		{"unconfirmed_use", func(l *log) {
			l.losesItsLog()
			l.do(fsm.ReportAbilities{Host: n1, Abilities: everyAbility(fsm.Abilities{Owners: true})})
			l.survey(fsm.ReportFound{})
		}},
		{"untransferred", func(l *log) {
			l.do(fsm.ReportAbilities{Host: n1, Abilities: everyAbility(fsm.Abilities{Transfers: true})}, offerOf("old"), takenBy("new"))
		}},
		{"uncreated", func(l *log) {
			l.done(fsm.DeleteVolume{ID: "v"})
			l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 1, Host: n1, Replicated: true}})
			l.failOp()
		}},
		{"incomplete", func(l *log) {
			l.do(reimage("v", "image"))
			l.failOp()
		}},
		{"maintenance", func(l *log) { l.do(fsm.ResetVolume{ID: "v", Status: fsm.StatusMaintenance}) }},
		{"migrating", func(l *log) { l.do(migrationTo(otherHost)) }},
		{"stranded", func(l *log) {
			l.done(fsm.DeleteVolume{ID: "v"})
			l.failsOver("f1", "site-b")
			l.done(fsm.SetClusterDisabled{Cluster: dev}, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 1, Host: n1}})
		}},
		{"being_copied", func(l *log) {
			l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "reader", ProjectID: "old", Size: 1, Host: n1, Cluster: dev, SourceVolumeID: "v"}})
		}},
	}
}

// everyAbility adds what the requests of [requestCases] need.
func everyAbility(can fsm.Abilities) fsm.Abilities {
	can.Blocks = true
	can.NameID = true
	can.Points = true
	can.Revert = true
	can.Ancestry = true
	can.Stores = offersStores(n1).Abilities.Stores
	return can
}

// requestCase is a request about the volume v, and what must exist before its condition arises.
type requestCase struct {
	name    string
	use     fsm.Use
	request fsm.Command
	needs   []fsm.Command
}

func requestCases() []requestCase {
	snapshot := []fsm.Command{fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v", ProjectID: "old"}}}
	reserved := []fsm.Command{attachmentAt("a", "v", "vm")}
	return []requestCase{
		{"reserve", fsm.UseAttach, fsm.MoveAttaching{VolumeID: "v", Step: fsm.StepReserve}, nil},
		{"attach", fsm.UseAttach, attachmentAt("a", "v", "vm"), nil},
		{"connect", fsm.UseConnect, fsm.UpdateAttachment{ID: "a", HostName: "compute1", Mode: "rw"}, reserved},
		{"detach", 0, fsm.DeleteAttachments{VolumeID: "v", ID: "a"}, reserved},
		{"snapshot", fsm.UseCopy, fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "new", VolumeID: "v"}, Force: true}, nil},
		{"clone", fsm.UseCopy, fsm.CreateVolume{Volume: fsm.Volume{ID: "new", Size: 1, Host: n1, Cluster: dev, SourceVolumeID: "v"}}, nil},
		{"copy a snapshot", fsm.UseCopySnapshots, fsm.CreateVolume{Volume: fsm.Volume{ID: "new", Size: 1, Host: n1, Cluster: dev, SnapshotID: "s"}}, snapshot},
		{"back up", fsm.UseCopy, backUp("new", "v"), nil},
		{"upload", fsm.UseUpload, fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "image"}}, nil},
		{"extend", fsm.UseChange, fsm.ExtendVolume{ID: "v", Size: 2}, nil},
		{"retype", fsm.UseChange, fsm.RetypeVolume{ID: "v", Type: "mirrored"}, nil},
		{"migrate", fsm.UseChange, fsm.MigrateVolume{ID: "v", CopyID: "second", Type: "mirrored", Host: otherHost}, nil},
		{"reimage", fsm.UseOverwrite, reimage("v", "other"), nil},
		{"revert", fsm.UseOverwrite, fsm.RevertVolume{ID: "v", SnapshotID: "s"}, snapshot},
		{"restore a backup", fsm.UseOverwrite, fsm.RestoreVolume{ID: "v", BackupID: "b"}, []fsm.Command{backUp("b", "v")}},
		{"offer", fsm.UseTransfer, fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "second", VolumeID: "v", ProjectID: "old", KeyHash: "h"}}, nil},
		{"join a group", fsm.UseAdminister, fsm.EditGroup{ID: "g1", Add: []string{"v"}}, nil},
		{"rename", fsm.UseEdit, fsm.EditVolume{ID: "v", Edit: fsm.Edit{Name: new("other")}}, nil},
		{"reset the status", fsm.UseSetStatus, fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable}, nil},
		{"delete a snapshot", fsm.UseDeleteSnapshots, fsm.DeleteSnapshot{ID: "s"}, snapshot},
		{"unmanage", fsm.UseUnmanage, fsm.UnmanageVolume{ID: "v"}, nil},
		{"delete", fsm.UseDelete, fsm.DeleteVolume{ID: "v"}, nil},
		{"delete by force", fsm.UseDelete, fsm.DeleteVolume{ID: "v", Force: true}, nil},
	}
}

// unreachableCase ends the setup of a case that cannot occur, such as the migration of a volume with a snapshot.
type unreachableCase struct{ testing.TB }

func (u unreachableCase) Fatalf(string, ...any) { panic(u) }

// logFor returns a log in which v is ready for a request, and has a condition. It is nil if that cannot occur.
func logFor(t *testing.T, condition conditionCase, request requestCase) (l *log) {
	t.Helper()
	l = settled(t)
	l.do(fsm.RegisterService{Host: otherHost, Node: "node1", Targets: []string{"site-b"}}, offersStores(otherHost), mirroredType())
	l.do(fsm.ReportAbilities{Host: n1, Abilities: everyAbility(fsm.Abilities{})})
	l.group("g1", "plain")
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 1, Host: n1, Replicated: true}})
	l.done(request.needs...)

	defer func() {
		if problem := recover(); problem == (unreachableCase{t}) {
			l = nil
		} else if problem != nil {
			panic(problem)
		}
	}()
	l.tb = unreachableCase{t}
	condition.cause(l)
	l.tb = t
	return l
}

// decidedCells has the requests whose outcome differs from what their condition is said to forbid, with the reason.
func decidedCells() map[string]string {
	return map[string]string{
		"unsurveyed/offer":            "only the API refuses a transfer, when it is accepted",
		"being_copied/offer":          "only the acceptance waits for the copy",
		"maintenance/delete by force": "force overrides the status, as in Cinder",
		"incomplete/revert":           "Cinder reverts only an available volume",
		"incomplete/restore a backup": "Cinder restores only into an available volume",
		"untransferred/offer":         "the request names the former owner",
	}
}

func TestAConditionForbidsWhatItSays(t *testing.T) {
	t.Parallel()
	for _, condition := range conditionCases() {
		for _, request := range requestCases() {
			l := logFor(t, condition, request)
			if l == nil {
				continue
			}
			cell := condition.name + "/" + request.name

			var forbidden fsm.Use
			names := []string{"none"}
			for found := range l.s.Conditions(new(l.vol("v")), false) {
				forbidden |= found.Forbids
				names = append(names, string(found.Condition))
			}
			if !slices.Contains(names, condition.name) || (condition.name == "none" && len(names) > 1) {
				t.Errorf("%s: the volume has the conditions %v", cell, names[1:])
			}

			isRefused := l.try(request.request) != nil
			isAsSaid := isRefused == (forbidden&request.use != 0)
			if _, isDecided := decidedCells()[cell]; isAsSaid == isDecided {
				t.Errorf("%s: refused: %t, listed in decidedCells: %t; the conditions forbid %v", cell, isRefused, isDecided, forbidden.Names())
			}
		}
	}
}

func TestEachRequestMeetsEachConditionAsRecorded(t *testing.T) {
	t.Parallel()
	const path = "testdata/conditions.txt"
	var table strings.Builder
	for _, condition := range conditionCases() {
		fmt.Fprintf(&table, "%s\n", condition.name)
		for _, request := range requestCases() {
			l := logFor(t, condition, request)
			if l == nil {
				continue
			}
			outcome := "-"
			if why, refused := errors.AsType[*fsm.Refusal](l.try(request.request)); refused {
				outcome = fmt.Sprint(string(why.Code), " ", why.Reason)
			}
			fmt.Fprintf(&table, "  %-18s %s\n", request.name, outcome)
		}
	}

	if *update {
		if err := os.WriteFile(path, []byte(table.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	recorded, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "the table; -update rewrites it", table.String(), string(recorded))
}
