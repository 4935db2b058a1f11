package file

import (
	"context"
	"io"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Round makes one round of replication with the given token.
func (d *Driver) Round(ctx context.Context, from, to string, token driverhost.Token) error {
	return d.roundOf(ctx, d.pair(d.sites[from], d.sites[to], token, newMemory()))
}

// ReplicateGroups makes one round of replication of all groups to a site.
func (d *Driver) ReplicateGroups(ctx context.Context, to string) error {
	return d.replicateGroups(ctx, d.sites[to], map[string]*memory{})
}

// ReplicateTo makes one round of the background replication, and records how it ended.
func (d *Driver) ReplicateTo(ctx context.Context, to string) {
	d.noteRound(ctx, d.sites[to], d.replicateOnce(ctx, d.sites[to], newMemory()))
}

// ReplicatePoints updates the recovery points at a site once.
func (d *Driver) ReplicatePoints(ctx context.Context, to string) { d.replicatePoints(ctx, to) }

// MakeDir creates a directory in a site.
func (d *Driver) MakeDir(site, dir string) error { return d.sites[site].makeDir(dir) }

// LookAt does the first step of a replication round: it reads both sites, and prepares a
// new target.
func (d *Driver) LookAt(ctx context.Context, from, to string) error {
	_, _, err := d.compareSites(ctx, d.sites[from], d.sites[to], d.sites)
	return err
}

// WriteDelta writes a complete delta for a replica. A nil block stands for zeros.
func WriteDelta(path, name string, size int64, blocks map[int64][]byte) error {
	w := &deltaWriter{disk: disk{(*os.File).Sync}, path: path, header: deltaHeader{Version: deltaVersion, Name: name, BlockSize: MinBlockSize, Size: size}}
	for index, data := range blocks {
		if err := w.block(index, data); err != nil {
			return err
		}
	}
	_, err := w.finish(nil)
	return err
}

// ReadDelta decodes a delta, and reports the end of each block and the size that bounds
// it.
func ReadDelta(r io.ReadSeeker, length int64, visit func(end, size int64)) error {
	var h deltaHeader
	return readDelta(r, length,
		func(got deltaHeader) error { h = got; return nil },
		func(index int64, data []byte) error { visit(index*h.BlockSize+int64(len(data)), h.Size); return nil })
}

// RecodeMap decodes a block map and encodes it again.
func RecodeMap(data []byte) ([]byte, error) {
	m, err := decodeMap(data)
	if err != nil {
		return nil, err
	}
	return m.encode()
}

// EncodedMap returns the encoded map of a volume with one block.
func EncodedMap() ([]byte, error) {
	return blockMap{BlockSize: MinBlockSize, Size: MinBlockSize, Sums: map[int64]sum{0: {1}}}.encode()
}

// Decode runs all of the package's JSON decoders.
func Decode(data []byte) {
	_, _ = decodeSidecar(data)
	_, _ = decodeState(data)
	_, _ = decodeSyncRecord(data)
	_ = decodeJournal(data)
}

// DecodeSidecarName decodes a sidecar and returns its name.
func DecodeSidecarName(data []byte) (string, error) {
	m, err := decodeSidecar(data)
	return m.Name, err
}

// IsName exports isName.
func IsName(name string) bool { return isName(name) }

// EachBlock returns the indexes of the blocks that eachBlock visits.
func EachBlock(ctx context.Context, f *os.File, size int64) ([]int64, error) {
	var out []int64
	err := eachBlock(ctx, f, size, MinBlockSize, func(index int64, _ []byte) error {
		out = append(out, index)
		return nil
	})
	return out, err
}

// SyncTotal returns how many bytes complete rounds have copied to a site.
func SyncTotal(path string) (int64, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	r, err := decodeSyncRecord(data)
	return r.Total, err
}

// OnSync replaces the function that makes changes durable. The driver must not be
// replicating any more.
func (d *Driver) OnSync(sync func(*os.File) error) {
	for _, s := range d.sites {
		s.sync = sync
	}
}

// PrepareSites creates the sites of a new backend, as opening a driver does.
func PrepareSites(ctx context.Context, cfg Config, sync func(*os.File) error) error {
	sites := newSites(cfg)
	for _, s := range sites {
		s.sync = sync
	}
	return prepareSites(ctx, sites, cfg.siteIDs())
}

// CheckMounts exports checkMounts.
func CheckMounts(cfg Config, mounts string) error { return checkMounts(cfg, mounts) }

// SiteState returns the role and the token of the site in a directory.
func SiteState(dir string) (string, driverhost.Token, error) {
	st, err := (&site{dir: dir}).readState()
	return string(st.Role), st.Token, err
}

// Reseal hides a change of a replica from its seal, as a disk does that rots.
func (d *Driver) Reseal(site, name string) (err error) {
	s := d.sites[site]
	l := s.readSeal(name)
	if l.Replica, _, err = look(s.replica(name)); err != nil {
		return err
	}
	return s.writeSeal(name, l)
}
