package sim

import "context"

// connects reports whether a process gets a Raft connection to another one. Like the
// product's transport, each side compares the data directory of the other with the one that
// it knows.
func (p *process) connects(ctx context.Context, to *process) bool {
	own, other := p.raft.Load(), to.raft.Load()
	return own != nil && other != nil && own.Accepts(to.node, to.directory) && other.Admits(ctx, p.node, p.directory)
}
