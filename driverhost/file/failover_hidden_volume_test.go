package file_test

import (
	"bytes"
	"os"
	"testing"
)

// The old site has no maps after a forced failover, so only the promotion knows that the
// volume did follow.
func TestFailbackFromHiddenVolumes(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d, v := b.open("n1", primary), replicated("v")
	use(t, primary, epoch(1), d)
	create(t, d, epoch(1), v)
	b.synced(d, secondary)
	back := b.away(primary)
	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), d)
	write(t, b.volume(secondary, "v"), 0, pattern(2))

	mounted := []string{"volumes", "meta"}
	for _, dir := range mounted {
		must(t, os.Rename(b.path(secondary, dir), b.path(secondary, "hidden-"+dir)))
		must(t, os.Mkdir(b.path(secondary, dir), 0o700))
	}
	back()
	if _, err := planned(t.Context(), d, epoch(3), secondary, primary, v); err == nil {
		t.Fatal("the failback has promoted the old data")
	}

	for _, dir := range mounted {
		must(t, os.Remove(b.path(secondary, dir)))
		must(t, os.Rename(b.path(secondary, "hidden-"+dir), b.path(secondary, dir)))
	}
	res, err = planned(t.Context(), d, epoch(4), secondary, primary, v)
	noneFailed(t, res, err)
	if !bytes.Equal(readBlock(t, b.volume(primary, "v"), 0), pattern(2)) {
		t.Error("the failback has lost a write")
	}
}

func TestALinkDoesNotStopAFailover(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d, v := b.open("n1", primary), replicated("v")
	use(t, primary, epoch(1), d)
	create(t, d, epoch(1), v)
	for _, site := range []string{primary, secondary} {
		must(t, os.Symlink("/nowhere", b.volume(site, "stray")))
	}
	res, err := planned(t.Context(), d, epoch(2), primary, secondary, v)
	noneFailed(t, res, err)
}
