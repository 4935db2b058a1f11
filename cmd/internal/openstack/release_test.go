package openstack_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestAServerIsDeletedOnlyOnceItsVolumesWillSurvive(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusAccepted, http.StatusForbidden, http.StatusInternalServerError} {
		deleted := false
		cloud := cloudOf(answers(func(r *http.Request, body string) (int, string) {
			switch {
			case r.Method == http.MethodGet:
				return http.StatusOK, `{"volumeAttachments": [{"volumeId": "v", "attachment_id": "a"}]}`
			case strings.Contains(body, `"delete_on_termination":false`):
				return status, ""
			}
			deleted = true
			return http.StatusAccepted, ""
		}))
		err := openstack.NewNova(cloud, somewhere).DeleteKeepingVolumes(t.Context(), "s")
		if want := status == http.StatusAccepted; deleted != want || (err == nil) != want {
			t.Errorf("after the status %d: deleted is %t, with the error %v", status, deleted, err)
		}
	}
}
