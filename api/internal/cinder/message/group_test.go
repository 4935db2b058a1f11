package message_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTheOwnerOfAGroupLearnsThatItsReplicationIsNotConsistent(t *testing.T) {
	t.Parallel()
	c := apitest.NewGroupClient(t)
	c.N.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
	c.Group(c.Plain)
	older := c.Group(c.Replicating)
	volume := apitest.CreateVolume(t, c.Client, obj{"size": 1})
	c.N.End(t, fsm.EndOperation{Error: driverSaid})
	newer := c.Group(c.Replicating)

	// wantMessages pages through the list, and returns the id of the oldest message.
	wantMessages := func(user *apitest.Client, want ...string) (id string) {
		t.Helper()
		var got []string
		path := "/v3/messages?limit=1"
		for range len(want) + 1 {
			page, _ := user.Do(http.MethodGet, path, nil).At(t, "messages").([]any)
			if len(page) == 0 {
				break
			}
			m := apitest.AsObj(page[0])
			got = append(got, fmt.Sprint(m["message_level"], " ", m["resource_uuid"]))
			id = fmt.Sprint(m["id"])
			path = "/v3/messages?limit=1&marker=" + id
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		return id
	}
	path := "/v3/messages/" + wantMessages(c.Client, "WARNING "+newer, "ERROR "+volume, "WARNING "+older)
	stranger := c.With("X-Auth-Token", "bob:theirs")
	wantMessages(stranger)
	apitest.WantStatus(t, stranger.Do(http.MethodDelete, path, nil), http.StatusNotFound)
	apitest.WantStatus(t, c.Do(http.MethodDelete, path, nil), http.StatusNoContent)
	wantMessages(c.Client, "WARNING "+newer, "ERROR "+volume)
}
