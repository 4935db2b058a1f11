package session

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	patience    = 2 * time.Second // of a login or a logout, for all peers and the disk together
	retryEvery  = time.Second     // for peers and a disk that lack a change
	catchUpTime = 5 * time.Second // a node that is cut off must still serve its operator
)

// Peer is another node of the deployment.
type Peer struct {
	ID    string
	Alive bool

	// Ask has the node's [Store.Answer] called.
	Ask func(ctx context.Context, question []byte) ([]byte, error)
}

// Load takes what [Config.Save] has written before a restart.
func (s *Store) Load(content []byte) error {
	if err := s.take(content); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saved = s.version
	if len(s.keys) > 0 {
		s.catchUpUntil = time.Now().Add(catchUpTime)
	}
	return nil
}

// catchUp waits until all peers have answered once, or catchUpTime is over.
func (s *Store) catchUp(ctx context.Context) {
	s.mu.Lock()
	deadline := s.catchUpUntil
	s.mu.Unlock()
	if time.Now().Before(deadline) { //mutant:restart-misses-a-logout
		s.await(ctx, deadline, func() bool { return s.catchUpUntil.IsZero() })
	}
}

// Answer takes the keys and logouts of another node, and returns those of this one.
func (s *Store) Answer(question []byte) ([]byte, error) {
	if err := s.take(question); err != nil {
		return nil, err
	}
	content, _ := s.encode()
	return content, nil
}

func (s *Store) take(content []byte) error {
	keys, err := decode(content)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.merge(keys...)
	return nil
}

func (s *Store) encode() (content []byte, version uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.keys.encode(), s.version
}

// Run brings each change to the disk and to all peers, until ctx ends. Without changes it sends nothing.
func (s *Store) Run(ctx context.Context) error {
	var saving sync.WaitGroup
	defer saving.Wait()
	if s.cfg.Save != nil {
		saving.Go(func() { s.keepSaved(ctx) }) // a disk that hangs must not keep a logout from the peers
	}
	for {
		s.share(ctx)
		if !pause(ctx) {
			return nil
		}
	}
}

// pause waits before a retry, and reports whether ctx is still open.
func pause(ctx context.Context) bool {
	select {
	case <-time.After(retryEvery):
		return true
	case <-ctx.Done():
		return false
	}
}

// keepSaved writes the keys after each change, until ctx ends.
func (s *Store) keepSaved(ctx context.Context) {
	failing := false
	for ctx.Err() == nil {
		if !s.await(ctx, time.Now().Add(Lifetime), func() bool { return s.saved < s.version }) {
			continue
		}
		err := s.save()
		if err != nil && !failing {
			s.cfg.Logger.Warn("sessions not saved, a restart may undo a logout that no other node knows", "error", err)
		}
		failing = err != nil
		if failing {
			pause(ctx)
		}
	}
}

func (s *Store) save() error {
	content, version := s.encode()
	if err := s.cfg.Save(content); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saved = version
	s.signal()
	return nil
}

// share exchanges the keys with the live peers that lack a change. It returns the peers that still do.
func (s *Store) share(ctx context.Context) (unreached []string) {
	s.mu.Lock()
	s.merge() // drops expired keys
	version := s.version
	isEmpty := len(s.keys) == 0
	s.mu.Unlock()
	if isEmpty {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	peers := s.cfg.Peers()
	var asking sync.WaitGroup
	for _, p := range s.lacking(peers, version) {
		if p.Alive {
			asking.Go(func() { s.exchange(ctx, p) })
		}
	}
	asking.Wait()

	for _, p := range s.lacking(peers, version) {
		unreached = append(unreached, p.ID)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(unreached) == 0 && !s.catchUpUntil.IsZero() {
		s.catchUpUntil = time.Time{}
		s.signal()
	}
	return unreached
}

// lacking returns the peers that have not got a version. It forgets what a peer has got once that is
// down or removed, because it may return with an empty data directory.
func (s *Store) lacking(peers []Peer, version uint64) []Peer {
	s.mu.Lock()
	defer s.mu.Unlock()
	shared := map[string]uint64{}
	for _, p := range peers {
		if p.Alive {
			shared[p.ID] = s.shared[p.ID]
		}
	}
	s.shared = shared
	return slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return shared[p.ID] >= version })
}

// exchange gives the keys to a peer, and takes its own.
func (s *Store) exchange(ctx context.Context, p Peer) {
	mine, version := s.encode()
	theirs, err := p.Ask(ctx, mine)
	if err == nil {
		err = s.take(theirs)
	}
	if err != nil {
		s.cfg.Logger.Debug("sessions not exchanged", "node", p.ID, "error", err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shared[p.ID] = max(s.shared[p.ID], version)
}
