package file_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestConnectionNamesTheExportOfTheSiteInUse(t *testing.T) {
	t.Parallel()
	b, v := newBackend(t, secondary), replicated("v1")
	b.cfg.Exports = map[string]string{primary: "a:/site", secondary: "b:/site"}
	d := b.open("a", primary)
	create(t, d, epoch(1), v)
	res, err := planned(t.Context(), d, epoch(2), primary, secondary, v)
	noneFailed(t, res, err)
	wantErr(t, failure(d.InitializeConnection(t.Context(), driverhost.ConnectionRequest{Token: epoch(1), Volume: v})), driverhost.ErrFenced)
	use(t, secondary, epoch(2), d)
	info, err := d.InitializeConnection(t.Context(), driverhost.ConnectionRequest{Token: epoch(2), Volume: v})
	if want := `"export":"b:/site","format":"raw","name":"volumes/volume-v1"`; err != nil || !strings.Contains(string(info), want) {
		t.Errorf("got %s, %v, want %s", info, err, want)
	}
}

func TestEachSiteNeedsAnExportOfItsOwn(t *testing.T) {
	t.Parallel()
	cfg := newBackend(t, secondary).cfg
	for want, exports := range map[string]map[string]string{
		"give each site one export": {primary: "a:/site"},
		"is also the export":        {primary: "a:/site", secondary: "a:/site"},
		"HOST:/PATH":                {primary: "a:/site", secondary: "nfs://b/site"},
	} {
		cfg.Exports = exports
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", exports, err, want)
		}
	}
}
