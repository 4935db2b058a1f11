package members

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/api/auth/session"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
)

const (
	// methodSessions exchanges the keys and logouts of the pages' sessions with a node.
	methodSessions = "sessions"
	sessionsFile   = "sessions.json"
)

// OpenSessions returns the sessions of the web pages, which this node keeps in its data directory and
// shares with all others. Call it once, before the first question.
func (m *Members) OpenSessions(dataDir string) *session.Store {
	path := filepath.Join(dataDir, sessionsFile)
	logger := m.logger.Named("sessions")
	store := session.New(session.Config{
		Peers: m.sessionPeers, Logger: logger,
		Save: func(content []byte) error {
			return errors.Join(atomicfile.Write(path, content), atomicfile.SyncDir(dataDir))
		},
	})
	m.handlers[methodSessions] = handler{anyNode, func(_ context.Context, body []byte) ([]byte, error) { return store.Answer(body) }}

	content, err := os.ReadFile(path)
	if err == nil {
		err = store.Load(content)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("sessions not read, users of the pages may have to log in again", "file", path, "error", err)
	}
	if err := atomicfile.RemoveLeft(dataDir, sessionsFile); err != nil {
		logger.Warn("unfinished file of sessions not removed", "error", err)
	}
	return store
}

func (m *Members) sessionPeers() (peers []session.Peer) {
	known, _ := m.process.Peers() // it fails only while the node stops
	for _, p := range known {
		if p.ID == m.node {
			continue
		}
		peers = append(peers, session.Peer{ID: p.ID, Alive: p.Alive, Ask: func(ctx context.Context, question []byte) ([]byte, error) {
			return m.peers.Ask(ctx, p.ID, p.API, methodSessions, question)
		}})
	}
	return peers
}
