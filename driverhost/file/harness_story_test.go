package file_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// story follows one volume through three sites. Rounds happen only when a test asks for them.
type story struct {
	*backend

	t      *testing.T
	d      *file.Driver
	v      driverhost.Volume
	active string
	epoch  uint64
}

// tell runs a story that begins with the content 1 at every site.
func tell(t *testing.T, name string, plot func(s *story)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		plot(newStory(t))
	})
}

func newStory(t *testing.T) *story {
	t.Helper()
	b := newBackend(t, secondary, third)
	b.cfg.Exports = map[string]string{primary: "a:/a", secondary: "b:/b", third: "c:/c"}
	s := &story{backend: b, t: t, d: b.quiet(), v: replicated("v1"), active: primary, epoch: 1}
	create(t, s.d, epoch(1), s.v)
	s.put(1, secondary, third)
	return s
}

func (s *story) file() string { return s.volume(s.active, s.v.ID) }

func (s *story) request() driverhost.VolumeRequest {
	return driverhost.VolumeRequest{Token: epoch(s.epoch), Volume: s.v}
}

// tick waits until the clock of the file system has moved on.
func (s *story) tick() {
	began := time.Now()
	eventually(s.t, "the clock ticks", func() bool { return time.Since(began) > 25*time.Millisecond })
}

// put writes a content, and replicates it to some sites.
func (s *story) put(content byte, to ...string) {
	s.t.Helper()
	s.tick()
	write(s.t, s.file(), 0, pattern(content))
	s.tick()
	s.round(to...)
}

func (s *story) round(to ...string) {
	s.t.Helper()
	for _, site := range to {
		s.wantStrays()
		must(s.t, s.d.LookAt(s.t.Context(), s.active, site))
		must(s.t, s.d.Round(s.t.Context(), s.active, site, epoch(s.epoch)))
	}
}

func (s *story) plan(to string) {
	s.t.Helper()
	s.epoch++
	res, err := planned(s.t.Context(), s.d, epoch(s.epoch), s.active, to, s.v)
	noneFailed(s.t, res, err)
	s.wantStrays()
	s.active = to
	use(s.t, to, epoch(s.epoch), s.d)
}

// force fails over while the other two sites are away.
func (s *story) force(to string) {
	s.t.Helper()
	for site := range s.cfg.Sites {
		if site != to {
			defer s.vanish(site)()
		}
	}
	s.epoch++
	must(s.t, failure(reopen(s.t.Context(), s.d, epoch(s.epoch), to, s.active, s.v)))
	s.active = to
	use(s.t, to, epoch(s.epoch), s.d)
}

// damage gives a read-only file the content 66, and keeps its mode and its time.
func (s *story) damage(path string) {
	s.t.Helper()
	s.tick()
	fi, err := os.Stat(path)
	must(s.t, err)
	must(s.t, os.Chmod(path, 0o600))
	writeLate(s.t, path, 66, fi.ModTime())
	must(s.t, os.Chmod(path, fi.Mode()))
}

// rot is damage to the secondary's replica that leaves no trace in the state of the file.
func (s *story) rot() {
	s.damage(s.replica(secondary, s.v.ID))
	must(s.t, s.d.Reseal(secondary, "volume-v1"))
}

func (s *story) wantAside(site string, want ...byte) {
	s.t.Helper()
	paths, err := filepath.Glob(s.path(site, "aside", "*"))
	must(s.t, err)
	var got []byte
	for _, path := range paths {
		got = append(got, readBlock(s.t, path, 0)[0]-1)
	}
	if !bytes.Equal(got, want) {
		s.t.Errorf("%s has set aside the contents %v, want %v", site, got, want)
	}
}

func (s *story) stats() driverhost.Stats {
	s.t.Helper()
	stats, err := s.d.Stats(s.t.Context())
	must(s.t, err)
	return stats
}

func (s *story) wantStrays(want ...driverhost.Stray) {
	s.t.Helper()
	if got := s.stats().Strays; !slices.Equal(got, want) {
		s.t.Errorf("got the strays %+v, want %+v", got, want)
	}
}
