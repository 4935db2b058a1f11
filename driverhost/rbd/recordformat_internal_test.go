package rbd

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestRecordTellsItsVersion(t *testing.T) {
	t.Parallel()
	const fields = `"token":{"epoch":3,"claim":40},"open":true,"since":{"epoch":2,"claim":22}}`
	want := siteRecord{Token: driverhost.Token{Epoch: 3, Claim: 40}, Open: true, Since: driverhost.Token{Epoch: 2, Claim: 22}}
	for _, head := range []string{`{`, `{"version":1,`} {
		if got, err := decodeRecord([]byte(head + fields)); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", head, got, err)
		}
	}
	if _, err := decodeRecord([]byte(`{"version":2,` + fields)); err == nil || !strings.Contains(err.Error(), "upgrade this node") {
		t.Errorf("a newer record: %v", err)
	}
}
