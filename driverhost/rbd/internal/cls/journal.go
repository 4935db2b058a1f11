package cls

// Position identifies an entry in the journal of an image. The zero value precedes all entries.
type Position struct {
	Tag     uint64 // grows each time that a client takes the image's lock
	Entries uint64 // number of committed entries with that tag
}

// Before reports whether p is an earlier entry than other.
func (p Position) Before(other Position) bool {
	if p.Tag != other.Tag {
		return p.Tag < other.Tag
	}
	return p.Entries < other.Entries
}

// Journal says how far the readers of an image's journal have applied it.
type Journal struct {
	Image Position            // of the image itself
	Peers map[string]Position // of the connected replicas whose first copy is complete, by mirror UUID

	// SyncPoints is the encoded state of the replicas in their first copy. The mirror daemon saves the
	// number of its last copied object there.
	SyncPoints string
}

// Journal reads the commit positions of an image's journal, in one request.
func (read Reader) Journal(imageID string) (Journal, error) {
	const (
		maxClients     = 64
		stateConnected = 0
	)
	journal := Journal{Peers: map[string]Position{}}
	decodeClient := func(d *decoder) {
		id := d.string()
		replaying, state := decodePeer(d)
		position := decodeCommitPosition(d)
		connected := d.uint8() == stateConnected
		switch {
		case id == "":
			journal.Image = position
		case replaying && connected:
			journal.Peers[id] = position
		case connected:
			journal.SyncPoints += state
		}
	}

	call := Call{"journal", "client_list", encoder{}.string("").uint64(maxClients)}
	err := read.decode(JournalHeader(imageID), call, func(d *decoder) {
		for range d.length() {
			d.structure(1, decodeClient)
		}
	})
	return journal, err
}

// decodePeer reports whether a client is a replica whose first copy is complete. It also returns the
// client's encoded state.
func decodePeer(d *decoder) (replaying bool, state string) {
	const (
		typeMirrorPeer = 1
		stateReplaying = 1
	)
	d.nested(func(d *decoder) {
		state = string(d.data)
		if len(d.data) == 0 { // as the client of "rbd journal export"
			return
		}
		d.structure(2, func(d *decoder) {
			if d.uint32() == typeMirrorPeer {
				d.string() // id of the replica
				replaying = d.uint32() == stateReplaying
			}
		})
	})
	return replaying, state
}

// decodeCommitPosition reads the first of a client's positions, which is the newest.
func decodeCommitPosition(d *decoder) (position Position) {
	d.structure(1, func(d *decoder) {
		if d.length() == 0 {
			return
		}
		d.structure(1, func(d *decoder) {
			d.uint64() // object number
			position.Tag = d.uint64()
			position.Entries = d.uint64() + 1
		})
	})
	return position
}
