package openstack_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestKeystoneIsCheckedWhereTheNodeLogsIn(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusOK, http.StatusServiceUnavailable, 0} {
		cloud := always(http.StatusOK, "")
		session, _ := cloud.Session(t.Context())
		session.IdentityBase = somewhere + "/identity/"
		asked := ""
		session.HTTPClient.Transport = answers(func(r *http.Request, _ string) (int, string) {
			asked = r.URL.Path
			return status, ""
		})
		err := openstack.NewNova(cloud, somewhere).CheckKeystone(t.Context())
		if (err == nil) != (status == http.StatusOK) || asked != "/identity/v3/auth/projects" {
			t.Errorf("status %d at %q: got %v", status, asked, err)
		}
	}
}
