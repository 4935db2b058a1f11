package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG26_AnOfferFromBeforeTheUpgradeAwaitsItsReplica(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 6)
	create := encrypted("v", "of-p")
	create.Volume.Replicated = true
	offer := offerOf("p")
	offer.KeyID = "of-the-nodes"
	l.done(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "luks", Name: "luks"}}, withLUKS("luks"), create, offer)

	l.done(fsm.FinalizeFormat{Format: 7}, fsm.AcceptTransfer{ID: "t", ProjectID: "new", KeyID: "of-new"})
	l.failsOver("f", "site-b")
	equal(t, "volume", l.blockOf("v"), "error transfer")

	l.do(acceptV("p", "transfer"))
	equal(t, "key", l.vol("v").KeyID, "of-p")
}
