package members

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// The methods by which a migration reads its source from another node. They have connections of their own.
const (
	methodExtents = "loan_extents"
	methodSum     = "loan_sum"
	methodRead    = "loan_read" // its answer is the bytes
)

const (
	// maxSourceRead is the most bytes in one answer.
	maxSourceRead = 1 << 20
	// sourceTimeout bounds one request.
	sourceTimeout = time.Minute
	// maxExtents bounds an answer. A range with more counts as full.
	maxExtents = 16 << 10
)

// SourcePeers implements [worker.SourcePeers]. It is separate from [Members], because the drivers need it earlier.
type SourcePeers struct {
	Process *raftnode.Process
	Peers   interface {
		raftnode.Asker
		AskInto(ctx context.Context, node, address, method string, body, into []byte) error
	}
}

// Extents implements [worker.SourcePeers].
func (s SourcePeers) Extents(ctx context.Context, node string, req worker.SourceRequest) (used []driverhost.Extent, _ error) {
	err := s.askJSON(ctx, node, methodExtents, req, &used)
	return used, err
}

// Sum implements [worker.SourcePeers].
func (s SourcePeers) Sum(ctx context.Context, node string, req worker.SourceRequest) (sum uint64, _ error) {
	err := s.askJSON(ctx, node, methodSum, req, &sum)
	return sum, err
}

// Read implements [worker.SourcePeers].
func (s SourcePeers) Read(ctx context.Context, node string, req worker.SourceRequest, into []byte) error {
	for part := range req.Split(maxSourceRead) {
		if err := s.ask(ctx, node, worker.SourceRequest{Extent: part, Loan: req.Loan}, func(ctx context.Context, address string, body []byte) error {
			return s.Peers.AskInto(ctx, node, address, methodRead, body, into[part.Offset-req.Offset:][:part.Length])
		}); err != nil {
			return err
		}
	}
	return nil
}

func (s SourcePeers) askJSON(ctx context.Context, node, method string, req worker.SourceRequest, into any) error {
	return s.ask(ctx, node, req, func(ctx context.Context, address string, body []byte) error {
		answer, err := s.Peers.Ask(ctx, node, address, method, body)
		if err != nil {
			return err
		}
		return json.Unmarshal(answer, into)
	})
}

// ask gives send the address of a node, the encoded request and a deadline.
func (s SourcePeers) ask(ctx context.Context, node string, req worker.SourceRequest, send func(context.Context, string, []byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	peers, err := s.Process.Peers()
	i := slices.IndexFunc(peers, func(p raftnode.PeerStatus) bool { return p.ID == node })
	if i < 0 {
		return errors.Join(fmt.Errorf("node %s has no address", node), err)
	}
	body, err := json.Marshal(req)
	if err != nil {
		return err
	}
	return send(ctx, peers[i].API, body)
}

// answerSourceRequest gives a volume's bytes only to the node that the log has told to copy them.
func (m *Members) answerSourceRequest(ctx context.Context, from, method string, body []byte) ([]byte, error) {
	var req worker.SourceRequest
	if err := json.Unmarshal(body, &req); err != nil || req.Length < 1 || (method == methodRead && req.Length > maxSourceRead) {
		return nil, fmt.Errorf("request for blocks: %w", fsm.ErrInvalid)
	}

	if m.destinationNode(req.Loan) != from {
		return nil, fmt.Errorf("node %s does not copy this volume: %w", from, fsm.ErrStale)
	}

	if method == methodRead {
		data := make([]byte, req.Length)
		return data, m.hosts.ReadSource(ctx, req, data)
	}
	if method == methodSum {
		sum, err := m.hosts.ChecksumSource(ctx, req)
		return strconv.AppendUint(nil, sum, 10), err
	}

	used, err := m.hosts.SourceExtents(ctx, req)
	if err != nil {
		return nil, err
	}
	if len(used) > maxExtents {
		used = []driverhost.Extent{req.Extent}
	}
	return json.Marshal(used)
}

func (m *Members) destinationNode(operation uint64) (node string) {
	m.process.View(func(s *fsm.State) {
		serving, _ := s.Operation(operation)
		mg, _ := s.Migration(serving.Job.Migration)
		work, _ := s.Operation(mg.Work)
		svc, _ := s.Service(work.Host)
		node = svc.Node
	})
	return node
}
