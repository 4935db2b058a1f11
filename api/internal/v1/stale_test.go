package v1_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

func TestEachStaleReadGetsItsOwnAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		for _, up := range []bool{true, false} {
			n.SetUp("vol1@aa", up)
			if got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA+"?consistency=stale", nil); got.At(t, "members", 0, "up") != up {
				t.Errorf("want up to be %v: %s", up, got.Body)
			}
		}
	})
}
