package file_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// A driver accepts a site only if it can work there, and otherwise returns the reason.
// Stats returns the same reason if the site becomes unusable later. Both recover by
// themselves.
func TestSiteInUseIsProven(t *testing.T) {
	t.Parallel()
	for name, kind := range map[string]struct {
		spoil, mend func(t *testing.T, b *backend, aside string)
		says        string
	}{
		"unmounted": {
			spoil: func(t *testing.T, b *backend, aside string) {
				must(t, os.Rename(b.path(primary), aside))
				must(t, os.Mkdir(b.path(primary), 0o700))
			},
			mend: func(t *testing.T, b *backend, aside string) {
				must(t, os.RemoveAll(b.path(primary)))
				must(t, os.Rename(aside, b.path(primary)))
			},
			says: "mount its file system",
		},
		"missing directory": {
			spoil: func(t *testing.T, b *backend, aside string) { must(t, os.Rename(b.path(primary), aside)) },
			mend:  func(t *testing.T, b *backend, aside string) { must(t, os.Rename(aside, b.path(primary))) },
			says:  "create the directory if the site is new",
		},
		"not permitted": {
			spoil: func(t *testing.T, b *backend, _ string) { must(t, os.Chmod(b.path(primary), 0o500)) },
			mend:  func(t *testing.T, b *backend, _ string) { must(t, os.Chmod(b.path(primary), 0o700)) },
			says:  "permission denied",
		},
		"another site's directory": {
			spoil: func(t *testing.T, b *backend, aside string) {
				other := newBackend(t, secondary)
				must(t, other.open("n9", primary).Close())
				must(t, os.Rename(b.path(primary), aside))
				must(t, os.Rename(other.path(primary), b.path(primary)))
			},
			mend: func(t *testing.T, b *backend, aside string) {
				must(t, os.RemoveAll(b.path(primary)))
				must(t, os.Rename(aside, b.path(primary)))
			},
			says: "but the cluster has storage",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			must(t, b.open("n1", primary).Close())
			identity := b.sites()[primary].Identity
			d := b.opening(map[string]string{primary: identity})
			check := func(say string) {
				t.Helper()
				err := d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: epoch(1), ActiveBackendID: primary, Identity: identity})
				_, stats := d.Stats(t.Context())
				for call, err := range map[string]error{"told": err, "stats": stats} {
					if (err == nil) != (say == "") || err != nil && !strings.Contains(err.Error(), say) {
						t.Errorf("%s: %v", call, err)
					}
				}
			}
			check("")
			aside := filepath.Join(t.TempDir(), "aside")
			kind.spoil(t, b, aside)
			check(kind.says)
			kind.mend(t, b, aside)
			check("")
			if _, err := os.Stat(b.path(primary, "probe")); err == nil {
				t.Error("the driver left its probe file behind")
			}
		})
	}
}

// Once a driver is told a site, the site rejects every lower token. A driver with a lower
// token cannot take the site back.
func TestToldSiteFencesOlderTokens(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	ours, theirs := b.open("n1", primary), b.open("n2", primary)
	told := func(d *file.Driver, token driverhost.Token) error {
		return d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: primary})
	}
	must(t, told(ours, epoch(1)))
	create(t, ours, epoch(1), replicated("v1"))
	must(t, told(theirs, epoch(3)))
	if got := b.sites()[primary].Token; got != epoch(3) {
		t.Errorf("token of the site = %+v", got)
	}
	_, err := ours.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v2")})
	if !errors.Is(err, driverhost.ErrFenced) {
		t.Errorf("CreateVolume under the old token: %v", err)
	}
	if err := told(ours, epoch(1)); !errors.Is(err, driverhost.ErrFenced) {
		t.Errorf("FailoverCompleted under the old token: %v", err)
	}
}

func TestAThirdSiteDoesNotReportTheLossOfTheFormerPrimary(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary, third)
	d := b.quiet()
	v := replicated("v1")
	create(t, d, epoch(1), v)
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	must(t, d.LookAt(t.Context(), primary, third))
	wantError := func(want string) {
		t.Helper()
		stats, err := d.Stats(t.Context())
		must(t, err)
		errorAt := map[string]string{}
		for _, target := range stats.Targets {
			errorAt[target.BackendID] = target.Error
		}
		if got, listed := errorAt[third]; !listed || got != want {
			t.Errorf("got the errors %q, want %q at %s", errorAt, want, third)
		}
	}

	defer b.vanish(primary)()
	d.ReplicateTo(t.Context(), third)
	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), d)
	wantError("no complete copy yet")

	d.ReplicateTo(t.Context(), third)
	wantError("")
}
