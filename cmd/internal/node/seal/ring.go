package seal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

const (
	askTimeout = 2 * time.Second // for all peers together
	askAgain   = 5 * time.Second // for a key that no peer had
	shareEvery = 5 * time.Second // with peers that have joined or returned
	sealRetry  = 250 * time.Millisecond
)

// Peer is a node of the deployment.
type Peer struct {
	ID    string
	Voter bool
	Alive bool

	// Ask has the node's [Ring.Answer] called. It is nil for this node.
	Ask func(ctx context.Context, question []byte) ([]byte, error)
}

// Ring holds the keys of a node, and exchanges them with the other nodes. A deployment without
// secrets has no key, and its nodes exchange nothing.
type Ring struct {
	dir    string
	peers  func() []Peer
	logger hclog.Logger

	exchanging sync.Mutex     // one round at a time; it guards the next two
	shared     map[string]int // by peer: how many keys it had after the last exchange
	missed     time.Time      // when a round last looked for a missing key

	mu      sync.Mutex
	keys    map[string]key // by id
	current *key           // a majority of the voters has it; nil until the first secret
	unread  string         // what was last logged about the directory
}

// New returns the ring of a data directory.
func New(dataDir string, peers func() []Peer, logger hclog.Logger) *Ring {
	r := &Ring{dir: Dir(dataDir), peers: peers, logger: logger, keys: map[string]key{}, shared: map[string]int{}}
	r.load()
	return r
}

// load reads the directory, into which an operator may have copied a key.
func (r *Ring) load() {
	keys, err := readKeys(r.dir)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil && err.Error() != r.unread {
		r.logger.Warn("key not read", "error", err)
		r.unread = err.Error()
	}
	maps.Copy(r.keys, keys)
}

// IDs returns the ids of this node's keys, in order.
func (r *Ring) IDs() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.keys))
}

func (r *Ring) key(id string) (key, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k, ok := r.keys[id]
	return k, ok
}

func (r *Ring) add(k key) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.keys[k.id()]; known {
		return nil
	}
	if len(r.keys) >= maxKeys {
		return fmt.Errorf("%s has %d keys, and takes no more", r.dir, maxKeys)
	}
	if err := writeKey(r.dir, k); err != nil {
		return fmt.Errorf("store key %s: %w", k.id(), err)
	}
	r.keys[k.id()] = k
	r.logger.Info("key for the secrets of drivers stored, keep a copy apart from the snapshots", "directory", r.dir, "file", File(k.id()))
	return nil
}

// Seal implements [worker.Sealer]. It uses a key only once a majority of the voters has
// stored it. So the key survives whatever the log survives.
func (r *Ring) Seal(ctx context.Context, secret string) (string, error) {
	for {
		k, err := r.sealingKey(ctx)
		if err == nil {
			return k.seal(secret)
		}
		if ticks.Sleep(ctx, sealRetry) != nil {
			return "", errors.Join(err, context.Cause(ctx))
		}
	}
}

func (r *Ring) sealingKey(ctx context.Context) (key, error) {
	r.mu.Lock()
	current := r.current
	r.mu.Unlock()
	if current != nil {
		return *current, nil
	}

	r.exchanging.Lock()
	defer r.exchanging.Unlock()

	if len(r.IDs()) == 0 {
		r.exchange(ctx, everybody) // another node may have one
	}
	if len(r.IDs()) == 0 {
		if err := r.add(newKey()); err != nil {
			return key{}, err
		}
	}

	k, _ := r.key(r.IDs()[0])
	if !r.exchange(ctx, everybody) { //mutant:key-of-a-minority
		return key{}, fmt.Errorf("no majority of the voters has stored key %s", k.id())
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.current = &k
	return k, nil
}

// Unseal implements [worker.Sealer].
func (r *Ring) Unseal(ctx context.Context, sealed string) (string, error) {
	id := idOf(sealed)
	k, ok := r.key(id)
	if !ok {
		r.lookFor(ctx, id)
		k, ok = r.key(id)
	}
	if !ok {
		return "", fmt.Errorf("no node has the key %s: copy that file from where you keep it into keys/ in the data directory of any node", File(id))
	}
	return k.unseal(sealed)
}

// lookFor looks for a missing key on the disk and at the peers, but not for each of many volumes.
func (r *Ring) lookFor(ctx context.Context, id string) {
	r.exchanging.Lock()
	defer r.exchanging.Unlock()
	if _, found := r.key(id); found || time.Since(r.missed) < askAgain {
		return
	}
	r.load()
	r.exchange(ctx, everybody)
	if _, found := r.key(id); !found {
		r.missed = time.Now()
		r.logger.Error("key for the secrets of drivers is missing, copy it into the directory", "directory", r.dir, "file", File(id))
	}
}

// Run hands the keys to nodes that lack some, until ctx ends.
func (r *Ring) Run(ctx context.Context) error {
	for range ticks.Every(ctx, shareEvery) {
		r.load()
		if keys := len(r.IDs()); keys > 0 {
			r.exchanging.Lock()
			r.exchange(ctx, func(p Peer) bool { return r.shared[p.ID] < keys })
			r.exchanging.Unlock()
		}
	}
	return nil
}

func everybody(Peer) bool { return true }

// exchange gives the keys to the live peers that want selects, and takes theirs. It reports
// whether those and this node are a majority of the voters. The caller holds r.exchanging.
func (r *Ring) exchange(ctx context.Context, want func(Peer) bool) (majority bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	peers := r.peers()
	mine, count := r.encode()
	stored := make([]bool, len(peers))
	var wg sync.WaitGroup
	for i, p := range peers {
		stored[i] = p.Ask == nil
		if !stored[i] && p.Alive && want(p) {
			wg.Go(func() { stored[i] = r.ask(ctx, p, mine) })
		}
	}
	wg.Wait()

	// Remember how many keys each peer has, and count the voters.
	lead := 0 // of the voters that have the keys over the others
	shared := map[string]int{}
	for i, p := range peers {
		switch {
		case stored[i]:
			shared[p.ID] = count
		case p.Alive: // one that was down may return with an empty directory
			shared[p.ID] = r.shared[p.ID]
		}
		if !p.Voter {
			continue
		}
		if stored[i] {
			lead++
		} else {
			lead--
		}
	}

	r.shared = shared
	return lead > 0
}

func (r *Ring) ask(ctx context.Context, p Peer, mine []byte) (stored bool) {
	theirs, err := p.Ask(ctx, mine)
	if err != nil {
		r.logger.Debug("keys not exchanged", "node", p.ID, "error", err)
		return false
	}
	if err := r.take(theirs); err != nil {
		r.logger.Warn("keys of another node not stored", "node", p.ID, "error", err)
	}
	return true
}

// Answer stores the keys of another node, and returns those of this one.
func (r *Ring) Answer(question []byte) ([]byte, error) {
	if err := r.take(question); err != nil {
		return nil, err
	}
	r.load()
	mine, _ := r.encode()
	return mine, nil
}

func (r *Ring) encode() (message []byte, keys int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	texts := []string{}
	for _, k := range r.keys {
		texts = append(texts, k.text())
	}
	message, _ = json.Marshal(texts) //nolint:errchkjson // strings always have a form
	return message, len(texts)
}

func (r *Ring) take(message []byte) error {
	errMalformed := errors.New("the list of keys is malformed") // the message must not be shown
	var texts []string
	if json.Unmarshal(message, &texts) != nil {
		return errMalformed
	}
	for _, text := range texts {
		k, ok := parseKey(text)
		if !ok {
			return errMalformed
		}
		if err := r.add(k); err != nil {
			return err
		}
	}
	return nil
}
