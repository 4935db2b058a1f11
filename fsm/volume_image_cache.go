package fsm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
)

// MaxCachedImages bounds [ImageCache].Images.
const MaxCachedImages = 100

// cacheKey names the bytes of an image and the signature against which they were checked. It is empty
// for an image without a hash.
func (i *Image) cacheKey() string {
	if i.Hash == "" {
		return ""
	}
	facts := fmt.Appendf(nil, "%q", []string{i.ID, i.DiskFormat, i.ContainerFormat, i.Hash, i.Signature.Value, i.Signature.Hash, i.Signature.PublicKey}) //mutant:cache-skips-the-signature
	return fmt.Sprintf("%x", sha256.Sum256(facts))
}

// useCache lets the creation of a volume copy an entry of the cache. Without one, it has a member fill a new
// entry beside the volume, so no creation waits for another.
func (c CreateVolume) useCache(s *State, v *Volume, op *Operation, m Meta) {
	able, _ := s.Abilities(op.Cluster)
	limit, key := able.ImageCache, c.Image.cacheKey()
	if c.CacheID == "" || limit.Images == 0 || key == "" || v.KeyID != "" || v.GroupID != "" || limit.SkipsRaw && c.Image.DiskFormat == "raw" {
		return
	}
	entries := s.cacheOf(op.Cluster)
	if i := slices.IndexFunc(entries, func(e Volume) bool { return e.Cached == key && e.Pool == v.Pool && e.Size <= v.Size }); i < 0 {
		c.fillCache(s, v, limit, m)
	} else if hit := &entries[i]; hit.Status == StatusAvailable {
		op.CachedID = hit.ID
		s.putVolume(hit, m) // its time is that of its last use
	}
}

func (c CreateVolume) fillCache(s *State, v *Volume, limit ImageCache, m Meta) {
	entry := Volume{ID: c.CacheID, Name: c.Image.ID, Host: v.Host, Pool: v.Pool, Size: v.Size}
	if c.Image.VirtualSize > 0 {
		entry.Size = min(v.Size, (c.Image.VirtualSize-1)>>30+1)
	}
	full := func(choice Choice) bool {
		return choice.Host == v.Host && choice.Room.Pool == v.Pool && !choice.Room.takes(s, v.clusterName(), entry.Size)
	}
	if limit.GiB > 0 && entry.Size > limit.GiB || slices.ContainsFunc(c.Choices, full) || cmp.Or(entry.checkNew(), s.placeVolume(&entry, m)) != nil {
		return
	}
	kept, gib := 1, entry.Size
	for _, old := range s.cacheOf(v.clusterName()) {
		if kept, gib = kept+1, gib+old.Size; kept > min(limit.Images, MaxCachedImages) || limit.GiB > 0 && gib > limit.GiB {
			s.discard(old.ID, m)
		}
	}
	entry.Role, entry.Cached, entry.Partial, entry.UpdatedAt = RoleCache, c.Image.cacheKey(), true, m.At
	s.addVolume(&entry)
	s.oweNth(&Operation{Kind: OpCreateVolume, VolumeID: entry.ID, Host: v.Host, Cluster: v.clusterName(), Image: c.Image}, 1, m)
}

// cacheOf returns the records of a cluster's entries that are within reach, the last used one first.
func (s *State) cacheOf(cluster string) (entries []Volume) {
	s.internal.Scan(func(id string, _ struct{}) bool {
		v, _ := s.stored(id)
		if _, lost := s.lostAt(&v); v.Role == RoleCache && v.clusterName() == cluster && !lost {
			entries = append(entries, v)
		}
		return true
	})
	slices.SortStableFunc(entries, func(a, b Volume) int { return cmp.Compare(b.UpdatedAt, a.UpdatedAt) })
	return entries
}

// staleInCache reports whether an idle volume is an entry that lacks its image.
func (v *Volume) staleInCache() bool { return v.Role == RoleCache && v.Status != StatusAvailable }

// ClearImageCache gives up the entries of all clusters.
type ClearImageCache struct{}

func (ClearImageCache) apply(s *State, m Meta) error { //nolint:unparam // as every command
	for _, v := range slices.Collect(s.InternalVolumes()) {
		if v.Role == RoleCache {
			s.discard(v.ID, m)
		}
	}
	return nil
}
