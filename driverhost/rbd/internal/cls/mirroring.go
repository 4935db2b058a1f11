package cls

import (
	"encoding/json"
	"strings"
	"time"
)

// MirroringObject lists the mirrored images of a pool, with the status of each. The mirror daemons
// of both sites watch it.
const MirroringObject = "rbd_mirroring"

// State is what a mirror daemon is doing with an image.
type State uint8

// The states that "rbd mirror image status" shows.
const (
	StateUnknown State = iota
	StateError
	StateSyncing
	StateStarting
	StateReplaying
	StateStopping
	StateStopped
)

// Status is one mirror daemon's report about an image. Daemons renew it every 30 seconds.
type Status struct {
	MirrorUUID  string // of the daemon's pool; empty for the local daemon
	State       State
	Description string
	Updated     time.Time // zero if the daemon has not reported
	Up          bool      // the daemon is still connected
}

// SplitBrain reports whether the daemon's image has data that its source does not descend from.
func (s Status) SplitBrain() bool {
	return s.State == StateError && strings.Contains(s.Description, "split-brain")
}

// NeedsResync reports whether the daemon has given up on its image until that is copied again.
func (s Status) NeedsResync() bool {
	disconnected := s.State == StateError && strings.Contains(s.Description, "disconnected")
	return disconnected || s.SplitBrain()
}

// FailsAtJournalEvent reports whether the daemon has stopped at an entry of the source's journal.
func (s Status) FailsAtJournalEvent() bool {
	return strings.Contains(s.Description, "failed to commit journal event")
}

// LastSnapshot returns when the source took the newest mirror snapshot that has arrived
// completely. It returns zero during the first copy, and with journal mirroring.
func (s Status) LastSnapshot() time.Time {
	_, figures, _ := strings.Cut(s.Description, ", ")
	var replay struct {
		Taken int64 `json:"local_snapshot_timestamp"`
	}
	if json.Unmarshal([]byte(figures), &replay) != nil || replay.Taken == 0 {
		return time.Time{}
	}
	return time.Unix(replay.Taken, 0)
}

// CopiesSnapshot reports whether the daemon knows of a mirror snapshot that has not arrived completely.
func (s Status) CopiesSnapshot() bool {
	return strings.Contains(s.Description, `"replay_state":"syncing"`)
}

// IsAtWork reports whether the daemon says that it copies the image, or is about to.
func (s Status) IsAtWork() bool {
	return s.State == StateStarting || s.State == StateSyncing || s.State == StateReplaying
}

// MirroredImage is an image with mirroring.
type MirroredImage struct {
	ID      string
	Journal bool   // it has journal mirroring, not snapshot mirroring
	Local   Status // from the daemon of this site
	Remote  Status // from the daemon of the peer; the newest one, if former peers have left theirs
}

// Mirroring says how an image is mirrored.
type Mirroring struct {
	GlobalID string // the same at both sites
	Enabled  bool   // not while it is being enabled or disabled
	Journal  bool   // it has journal mirroring, not snapshot mirroring
}

// Mirroring returns the zero value for an image without mirroring.
func (read Reader) Mirroring(imageID string) (m Mirroring, err error) {
	call := Call{"rbd", "mirror_image_get", encoder{}.string(imageID)}
	err = read.decode(MirroringObject, call, func(d *decoder) { d.structure(2, m.decode) })
	if isNotFound(err) {
		return Mirroring{}, nil
	}
	return m, err
}

func (m *Mirroring) decode(d *decoder) {
	const (
		stateEnabled = 1
		modeJournal  = 0
	)
	m.GlobalID = d.string()
	m.Enabled = d.uint8() == stateEnabled
	m.Journal = d.uint8() == modeJournal
}

// MirroredImages returns up to limit images whose ids follow after, in order.
func (read Reader) MirroredImages(after string, limit int) ([]MirroredImage, error) {
	var images []MirroredImage
	call := Call{"rbd", "mirror_image_status_list", encoder{}.string(after).uint64(uint64(limit))}
	err := read.decode(MirroringObject, call, func(d *decoder) {
		indexes := map[string]int{}
		for i := range d.length() {
			image := MirroredImage{ID: d.string()}
			var mirroring Mirroring
			d.structure(2, mirroring.decode)
			image.Journal = mirroring.Journal
			indexes[image.ID] = i
			images = append(images, image)
		}

		// The statuses follow in a second map, which omits images without one.
		for range d.length() {
			i, listed := indexes[d.string()]
			d.structure(2, func(d *decoder) {
				if listed {
					images[i].decodeStatuses(d)
				}
			})
		}
	})
	return images, err
}

func (image *MirroredImage) decodeStatuses(d *decoder) {
	local := decodeStatus(d, "")
	hasLocal := d.bool()
	if hasLocal {
		image.Local = local
	}
	for range d.length() {
		mirrorUUID := d.string()
		remote := decodeStatus(d, mirrorUUID)
		if remote.Updated.After(image.Remote.Updated) {
			image.Remote = remote
		}
	}
}

func decodeStatus(d *decoder, mirrorUUID string) Status {
	s := Status{MirrorUUID: mirrorUUID}
	s.State = State(d.uint8())
	s.Description = d.string()
	s.Updated = d.time()
	s.Up = d.bool()
	return s
}

// LeaderObject is watched by every mirror daemon that replicates into the pool.
const LeaderObject = "rbd_mirror_leader"

// Ping returns a notification of an unknown type, which mirror daemons acknowledge and ignore.
func Ping() []byte { return encoder{}.structure(encoder{}.uint32(1<<32 - 1)) }
