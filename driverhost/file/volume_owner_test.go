package file_test

import (
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestLastOwnerOutlivesItsSite(t *testing.T) {
	t.Parallel()
	s, last := newStory(t), driverhost.Owner{ProjectID: "last", UserID: "u", Since: 10}
	for _, o := range []driverhost.Owner{last, {ProjectID: "earlier", Since: 9}} {
		must(t, s.d.RecordOwner(t.Context(), driverhost.OwnerRequest{Token: epoch(1), Volume: replicated("v1"), Owner: o}))
	}
	s.round(secondary)
	s.force(secondary)
	must(t, os.RemoveAll(s.path(primary, "owners")))
	found, err := s.d.Find(t.Context(), driverhost.FindRequest{ActiveBackendID: secondary, Volumes: []driverhost.Volume{replicated("v1")}})
	if err != nil || found.Volumes[0].Owner != last {
		t.Errorf("got %+v, %v", found, err)
	}
}
