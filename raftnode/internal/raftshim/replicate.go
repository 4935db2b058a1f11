package raftshim

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// AppendEntries implements [raft.Transport].
func (p *Transport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if p.resigned.Load() {
		return raft.ErrTransportShutdown
	}
	if isHeartbeat(args) && p.HeartbeatGrace > 0 {
		return p.heartbeatWithGrace(id, target, args, resp)
	}
	return p.send(id, target, args, resp)
}

// send sends a message of Raft, and notes what the answer tells about the follower.
func (p *Transport) send(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	began := time.Now()
	err := p.Transport.AppendEntries(id, target, args, resp)
	switch {
	case err != nil || !resp.Success:
	case isHeartbeat(args):
		p.distances.recordRoundTrip(id, time.Since(began))
	default:
		p.transfers.recordReplication(id, args)
		p.announcer.recordAccepted(id, target, args)
	}
	return err
}

// HasFarFollower reports whether this node replicates to a far follower.
func (p *Transport) HasFarFollower() bool { return p.pipelines.Load() > 0 }

// AppendEntriesPipeline implements [raft.Transport]. Only a far follower gets a pipeline. A near
// one is quicker without: entries that wait for its answer share its next write.
func (p *Transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	if !p.distances.isFar(id) { //mutant:far-follower-without-a-pipeline
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	inner, err := p.Transport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	pipe := &pipeline{
		inner: inner, transport: p, follower: id,
		sendLock: make(chan struct{}, 1), accepted: make(chan raft.AppendFuture), closed: make(chan struct{}),
	}
	p.pipelines.Add(1)
	pipe.reading.Go(pipe.readResponses)
	return pipe, nil
}

// pipeline sends entries without waiting for the answers to earlier ones.
//
// Raft stops reading a pipeline's answers at the first that is no success, and its sender may then
// block for ever (https://github.com/hashicorp/raft/issues/612). So Raft gets only successes. Any
// other answer closes the pipeline, and Raft meets the cause again in a single message.
type pipeline struct {
	inner     raft.AppendPipeline
	transport *Transport
	follower  raft.ServerID
	sendLock  chan struct{} // capacity one: a lock for sending, because announcements share the pipeline
	accepted  chan raft.AppendFuture
	closed    chan struct{}
	reading   sync.WaitGroup
}

var errNear = errors.New("the follower has turned out to be near, and needs no pipeline")

// AppendEntries implements [raft.AppendPipeline].
func (p *pipeline) AppendEntries(
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	if !p.transport.distances.isFar(p.follower) {
		return nil, errNear
	}
	sent, err := p.send(args, resp)
	if err == nil {
		// An announcement cannot overtake these entries, so it need not wait for their answer.
		p.transport.announcer.recordSent(p.follower, args, func(m *raft.AppendEntriesRequest) {
			_, _ = p.send(m, new(raft.AppendEntriesResponse))
		})
	}
	return sent, err
}

func (p *pipeline) send(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.transport.resigned.Load() {
		return nil, raft.ErrTransportShutdown
	}
	p.sendLock <- struct{}{}
	defer func() { <-p.sendLock }()
	return p.inner.AppendEntries(args, resp)
}

// readResponses passes successes on to Raft, until there is another answer or Raft closes the pipeline.
func (p *pipeline) readResponses() {
	defer func() { _ = p.inner.Close() }() //mutant:pipeline-outlives-a-refusal
	for {
		var answer raft.AppendFuture
		select {
		case answer = <-p.inner.Consumer():
		case <-p.closed:
			return
		}
		if answer.Error() != nil || !answer.Response().Success || answer.Response().Term > answer.Request().Term {
			return
		}
		p.transport.transfers.recordReplication(p.follower, answer.Request())
		select {
		case p.accepted <- answer:
		case <-p.closed:
			return
		}
	}
}

// Consumer implements [raft.AppendPipeline].
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.accepted }

// Close implements [raft.AppendPipeline]. Raft calls it once.
func (p *pipeline) Close() error {
	close(p.closed)
	p.reading.Wait()
	p.transport.pipelines.Add(-1)
	return nil
}
