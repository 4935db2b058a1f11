package fsm_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func serverAt(attachment, volume string, status fsm.AttachStatus) fsm.CreateAttachment {
	return fsm.CreateAttachment{Attachment: fsm.Attachment{ID: attachment, VolumeID: volume, Instance: "server", Status: status}}
}

func TestServersAreToldOnceAndUntilNovaHasIt(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 2)
	l.volume("v", true)
	l.volume("root", true)
	l.done(serverAt("a", "v", fsm.AttachAttached), serverAt("b", "v", fsm.AttachReserved), fsm.ExtendVolume{ID: "v", Size: 2, InUse: true},
		fsm.FinalizeFormat{Format: 3})
	saved := backup(t, l.s)
	l.done(fsm.ExtendVolume{ID: "v", Size: 3, InUse: true}, serverAt("c", "root", fsm.AttachReserved), reimage("root", "i"))
	equal(t, "reimaged volume", l.vol("root").Status, fsm.StatusReserved)
	equal(t, "events before the next reimage", len(l.s.ServerEvents(9)), 2)
	l.do(reimage("root", "i"))
	l.failOp()
	l.do(l.upload(saved))
	var told string
	for _, e := range restored(t, l.s).ServerEvents(9) {
		told += fmt.Sprintln(e.Name, e.Server, e.VolumeID, e.Failed)
		l.do(fsm.StrikeServerEvents{Numbers: []uint64{e.Number}})
	}
	equal(t, "events", told, "volume-extended server v false\nvolume-reimaged server root true\n")
	equal(t, "left", len(l.s.ServerEvents(9)), 0)
}
