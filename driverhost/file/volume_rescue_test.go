package file_test

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestLostWritesBecomeAVolume(t *testing.T) {
	t.Parallel()
	s, ctx := newStory(t), t.Context()
	s.put(2)
	s.force(secondary)
	list := driverhost.LostWritesRequest{BackendID: primary, Limit: 1}
	if got, err := s.d.LostWrites(ctx, list); err == nil {
		t.Errorf("before the comparison: %+v", got)
	}
	s.round(primary)
	must(t, errors.Join(os.Symlink(s.file(), s.path(primary, "aside", "volume-a.1")), os.Link(s.file(), s.path(primary, "aside", "volume-b.1"))))
	lost, err := s.d.LostWrites(ctx, list)
	if err != nil || len(lost) != 1 || lost[0].StorageID != "v1" || lost[0].SizeGiB != 1 {
		t.Fatalf("got %+v, %v", lost, err)
	}
	list.After = lost[0].Reference
	if rest, err := s.d.LostWrites(ctx, list); err != nil || len(rest) > 0 {
		t.Errorf("the second page is %+v, %v", rest, err)
	}
	rescue := func(reference string) error {
		return failure(s.d.RescueVolume(ctx, driverhost.RescueRequest{Token: epoch(2), Volume: replicated("v2"), BackendID: primary, Reference: reference}))
	}
	for _, other := range []string{"", "token", "aside/../replicas/volume-v1", "aside/volume-a.1", "aside/volume-b.1"} {
		wantErr(t, rescue(other), fs.ErrNotExist)
	}
	must(t, rescue(lost[0].Reference))
	same(t, s.volume(secondary, "v2"), s.path(primary, lost[0].Reference))
	write(t, s.volume(secondary, "v2"), 0, pattern(3))
	must(t, rescue(lost[0].Reference))
	if got := readBlock(t, s.volume(secondary, "v2"), 0)[0]; got != pattern(3)[0] {
		t.Error("the repeated call has replaced the volume")
	}
}
