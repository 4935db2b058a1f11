package v1_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestNovaOverrulesARecordOnlyForAnInstanceOfItsOwner(t *testing.T) {
	t.Parallel()
	const path = "/v1/unconfirmed-volumes"
	for project, want := range map[string]int{"owner": http.StatusNoContent, "another": http.StatusConflict} {
		n := nodeWithLedger(t)
		n.Index++
		n.State, _ = fsm.Recover(n.State, fsm.Recovery{Node: "vol1", Index: n.Index}, fsm.Directory{})
		use := fsm.VolumeUse{VolumeID: ledger, Servers: []fsm.ServerUse{{Instance: "vm", ProjectID: project}}}
		n.Do(t, fsm.ReportUses{Incarnation: n.State.Incarnation(), Volumes: []fsm.VolumeUse{use}})

		c := apitest.NewClient(t, apitest.NewServer(t, n))
		apitest.WantAnswers(t, []apitest.Answered{
			{"the list", c.Do(http.MethodGet, path, nil), http.StatusOK, "nova_may_be_older"},
			{"all volumes", c.Do(http.MethodPost, path+"/confirm", obj{"all": true, "from_nova": true}), http.StatusBadRequest, `"field":"from_nova"`},
			{"an instance of " + project, c.Do(http.MethodPost, path+"/confirm", obj{"volumes": []string{ledger}, "from_nova": true}), want, ""},
		})
	}
}
