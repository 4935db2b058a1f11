package roster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

const (
	// fileName is the file in the data directory with the proved addresses of the peers.
	// After a restart, the node can dial them there without asking first.
	fileName   = "peers.json"
	fileFormat = 1
	// maxFileSize is the maximum size of the file in bytes, enough for about 60 peers.
	maxFileSize = 64 << 10
)

// fileContent is the content of the file peers.json in the data directory.
type fileContent struct {
	Format int                   `json:"format"`
	Nodes  map[string]peerRecord `json:"nodes"`
}

// peerRecord holds a peer's proved addresses and data directory.
type peerRecord struct {
	Raft      string `json:"raft"`
	API       string `json:"api"`
	Directory string `json:"directory,omitempty"`
	Start     uint64 `json:"start,omitempty"`
	Nonce     string `json:"nonce,omitempty"`

	// LastContact is when the peer last responded. It is exact for an unreachable peer, and
	// otherwise rounded down. Operators read it when they recover the deployment from this node.
	LastContact fsm.Time `json:"heard,omitempty"`
}

// lastContactResolution is how often the file is written if nothing but the time has changed.
const lastContactResolution = time.Minute

// file is where a roster is saved. If the file cannot be read or written, the node only
// logs that, because it can ask its peers again.
type file struct {
	path   string
	saved  map[string]peerRecord
	logger hclog.Logger
}

// Open returns the roster that was saved in a data directory.
func Open(dir, deployment string, logger hclog.Logger) *Roster {
	f := &file{path: filepath.Join(dir, fileName), logger: logger}
	r := New()
	records, err := f.read()
	if err != nil {
		logger.Warn("saved peer addresses unreadable, asking the peers", "error", err)
	}

	for id, record := range records {
		meta := identity.Meta{
			Deployment: deployment,
			Raft:       record.Raft,
			API:        record.API,
			Directory:  record.Directory,
			Format:     int(fsm.Format),
		}
		verified := Identity{Node: id, Meta: meta, Start: record.Start, Nonce: record.Nonce}
		if err := errors.Join(identity.ValidateName("node", id), verified.validate(id, deployment)); err != nil {
			logger.Warn("saved peer address ignored", "peer", id, "error", err)
			continue
		}
		r.nodes[id] = &peerState{verified: verified, savedContact: record.LastContact}
	}

	f.saved = r.records()
	r.file = f
	return r
}

func (f *file) read() (map[string]peerRecord, error) {
	file, err := os.Open(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(file, maxFileSize+1))
	if err := errors.Join(err, file.Close()); err != nil {
		return nil, fmt.Errorf("read %s: %w", f.path, err)
	}
	if len(content) > maxFileSize {
		return nil, fmt.Errorf("%s has more than %d bytes", f.path, maxFileSize)
	}

	var saved fileContent
	if err := json.Unmarshal(content, &saved); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", f.path, err)
	}
	if saved.Format != fileFormat {
		return nil, fmt.Errorf("%s has format %d, this release reads %d", f.path, saved.Format, fileFormat)
	}
	return saved.Nodes, nil
}

// Save writes the proved addresses of the peers to the roster's file if they have
// changed.
func (r *Roster) Save() {
	f := r.file
	if f == nil {
		return
	}
	now := r.records()
	if maps.Equal(now, f.saved) {
		return
	}
	content, err := json.Marshal(fileContent{Format: fileFormat, Nodes: now})
	if err == nil && len(content) >= maxFileSize {
		err = fmt.Errorf("%d bytes for %d peers, at most %d are kept", len(content), len(now), maxFileSize)
	}
	if err == nil {
		err = disk.WriteDurably(f.path, append(content, '\n'))
	}
	if err != nil {
		f.logger.Warn("peer addresses not saved", "error", err)
	}
	f.saved = now // retry only after the next change
}

// records returns the part of the roster that the file holds: the verified members.
func (r *Roster) records() map[string]peerRecord {
	r.mu.Lock()
	defer r.mu.Unlock()
	records := make(map[string]peerRecord)
	for id, peer := range r.nodes {
		if peer.verified.Node == "" || peer.nonMember {
			continue
		}
		records[id] = peerRecord{
			Raft:        peer.verified.Meta.Raft,
			API:         peer.verified.Meta.API,
			Directory:   peer.verified.Meta.Directory,
			Start:       peer.verified.Start,
			Nonce:       peer.verified.Nonce,
			LastContact: peer.lastContact(),
		}
	}
	return records
}
