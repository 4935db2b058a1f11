package cls

import (
	"errors"
	"fmt"
	"slices"
)

// ErrSnapshotEncoding means that a stored snapshot is not a mirror snapshot in the encoding of Ceph 16 to 20.
var ErrSnapshotEncoding = errors.New("the snapshot has an unknown encoding")

// SnapshotKey returns the key of a snapshot in the map of a [Header].
func SnapshotKey(id uint64) string { return fmt.Sprintf("snapshot_%016x", id) }

// EditSnapshotPeers returns the value of a [SnapshotKey] with other peers, and all else unchanged. Ceph keeps a
// mirror snapshot while it has a peer, and has no method that adds one.
//
// librbd cannot open an image with a malformed value. So this accepts only the exact layout that it knows.
func EditSnapshotPeers(stored []byte, edit func(peers []string) []string) ([]byte, error) {
	const (
		version        = 8
		afterNameSize  = 8 + 1 + 8 // size, protection status and flags
		namespaceStart = 4 + 1 + 1 // kind, state and completeness
	)

	// Divide the value into the fields before the namespace, the namespace, and the rest.
	outer := &decoder{data: stored}
	versions := outer.take(2)
	fields := &decoder{data: outer.take(outer.length())}
	id := fields.uint64()
	name := fields.string()
	afterName := fields.take(afterNameSize)
	namespaceVersions := fields.take(2)
	namespace := &decoder{data: fields.take(fields.length())}
	start := namespace.take(namespaceStart)
	var peers []string
	for range namespace.length() {
		peers = append(peers, namespace.string())
	}

	isKnown := versions[0] == version && versions[1] == version && namespaceVersions[0] == 1 && len(outer.data) == 0
	isMirror := Namespace((&decoder{data: start}).uint32()) == NamespaceMirror
	if errors.Join(outer.err, fields.err, namespace.err) != nil || !isKnown || !isMirror {
		return nil, ErrSnapshotEncoding
	}

	// Put it together again. Ceph stores the peers as a sorted set.
	peers = slices.Compact(slices.Sorted(slices.Values(edit(peers))))
	list := encoder{}.uint32(uint32(len(peers)))
	for _, peer := range peers {
		list = list.string(peer)
	}
	newNamespace := encoder{}.string(string(slices.Concat(start, list, namespace.data)))
	newFields := slices.Concat(encoder{}.uint64(id).string(name), afterName, namespaceVersions, newNamespace, fields.data)
	return slices.Concat(versions, encoder{}.string(string(newFields))), nil
}
