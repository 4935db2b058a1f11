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
	signature := i.Signature
	fields := []string{i.ID, i.DiskFormat, i.ContainerFormat, i.Hash, signature.Value, signature.Hash, signature.PublicKey}
	facts := fmt.Appendf(nil, "%q", fields) //mutant:cache-skips-the-signature
	return fmt.Sprintf("%x", sha256.Sum256(facts))
}

// useCache makes op clone the new volume from the image cache, if the cache has the image. On a cache miss,
// it starts to fill a new entry in a separate operation, so that no volume creation waits for another.
func (c CreateVolume) useCache(s *State, v *Volume, op *Operation, m Meta) {
	abilities, _ := s.Abilities(op.Cluster)
	limit := abilities.ImageCache
	key := c.Image.cacheKey()

	cacheEnabled := c.CacheID != "" && limit.Images != 0
	cacheable := key != "" && v.KeyID == "" && v.GroupID == ""
	driverClonesImage := limit.SkipsRaw && c.Image.DiskFormat == "raw"
	if !cacheEnabled || !cacheable || driverClonesImage {
		return
	}

	entries := s.cacheEntries(op.Cluster)
	i := slices.IndexFunc(entries, func(e Volume) bool {
		return e.Cached == key && e.Pool == v.Pool && e.Size <= v.Size
	})
	if i < 0 {
		c.fillCache(s, v, limit, m)
		return
	}

	// An entry that is still being filled is of no use yet, and the volume gets its image from Glance.
	hit := &entries[i]
	if hit.Status == StatusAvailable {
		op.CachedID = hit.ID
		s.putVolume(hit, m) // UpdatedAt records the last use
	}
}

// fillCache adds a cache entry for the image of a new volume, in the volume's pool. The cache is optional,
// so fillCache does nothing if the entry cannot be created.
func (c CreateVolume) fillCache(s *State, v *Volume, limit ImageCache, m Meta) {
	entry := Volume{ID: c.CacheID, Name: c.Image.ID, Host: v.Host, Pool: v.Pool, Size: v.Size}
	if c.Image.VirtualSize > 0 {
		imageGiB := (c.Image.VirtualSize-1)>>30 + 1 // rounded up
		entry.Size = min(v.Size, imageGiB)
	}

	exceedsCache := limit.GiB > 0 && entry.Size > limit.GiB
	overfillsPool := func(choice Choice) bool {
		isVolumesPool := choice.Host == v.Host && choice.Room.Pool == v.Pool
		return isVolumesPool && !choice.Room.hasCapacity(s, v.ClusterName(), entry.Size)
	}
	if exceedsCache || slices.ContainsFunc(c.Choices, overfillsPool) {
		return
	}
	if cmp.Or(entry.checkNew(), s.placeVolume(&entry, m)) != nil {
		return
	}
	s.evictFromCache(v.ClusterName(), limit, entry.Size, m)

	entry.Role = RoleCache
	entry.Cached = c.Image.cacheKey()
	entry.Partial = true
	entry.UpdatedAt = m.At
	s.addVolume(&entry)

	// The creation of the volume itself is operation 0 of this log entry.
	fill := &Operation{Kind: OpCreateVolume, VolumeID: entry.ID, Host: v.Host, Cluster: v.ClusterName(), Image: c.Image}
	s.oweNth(fill, 1, m)
}

// evictFromCache discards the least recently used entries, so that a new entry of newGiB stays within the limit.
func (s *State) evictFromCache(cluster string, limit ImageCache, newGiB int64, m Meta) {
	count := 1
	totalGiB := newGiB
	for _, entry := range s.cacheEntries(cluster) {
		count++
		totalGiB += entry.Size

		tooMany := count > min(limit.Images, MaxCachedImages)
		tooLarge := limit.GiB > 0 && totalGiB > limit.GiB
		if tooMany || tooLarge {
			s.discard(entry.ID, m)
		}
	}
}

// cacheEntries returns the cache entries of a cluster, most recently used first. It omits those that a failover
// has left at another site.
func (s *State) cacheEntries(cluster string) (entries []Volume) {
	s.internal.Scan(func(id string, _ struct{}) bool {
		v, _ := s.stored(id)
		_, lost := s.lostAt(&v)
		if v.Role == RoleCache && v.ClusterName() == cluster && !lost {
			entries = append(entries, v)
		}
		return true
	})
	slices.SortStableFunc(entries, func(a, b Volume) int { return cmp.Compare(b.UpdatedAt, a.UpdatedAt) })
	return entries
}

// isFailedCacheEntry reports whether an idle volume is a cache entry that lacks its image.
func (v *Volume) isFailedCacheEntry() bool { return v.Role == RoleCache && v.Status != StatusAvailable }

// ClearImageCache discards the cache entries of all clusters.
type ClearImageCache struct{}

func (ClearImageCache) apply(s *State, m Meta) error { //nolint:unparam // as every command
	for _, v := range slices.Collect(s.InternalVolumes()) {
		if v.Role == RoleCache {
			s.discard(v.ID, m)
		}
	}
	return nil
}
