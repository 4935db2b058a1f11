package rbd

import (
	_ "embed"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// The driver of f03c42b8 wrote the file into a real pool, in a forced failover of a group. It is
// embedded, because make ceph runs the tests from another directory.
//
//go:embed testdata/f03c42b8/place.json
var releasedPlace []byte

func TestReleasedPlaceStaysReadable(t *testing.T) {
	t.Parallel()
	want := groupLocation{
		Site: "site-b", Token: driverhost.Token{Epoch: 2, Claim: 39},
		Images: []string{"volume-2dd28044-df0e-4607-94a6-85f509b85a38", "volume-e2f275a8-dd28-47ab-9a67-3ff040400308"},
	}
	if got, err := decodeGroupLocation(releasedPlace); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestPlaceTellsItsVersion(t *testing.T) {
	t.Parallel()
	const fields = `"site":"default","aside":["volume-1"],"discarded":"2026-01-02T03:04:05Z"}`
	want := groupLocation{Version: 1, Site: "default", Aside: []string{"volume-1"}, Discarded: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	if got, err := decodeGroupLocation([]byte(`{"version":1,` + fields)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	if _, err := decodeGroupLocation([]byte(`{"version":2,` + fields)); err == nil || !strings.Contains(err.Error(), "upgrade this node") {
		t.Errorf("a newer place: %v", err)
	}
}
