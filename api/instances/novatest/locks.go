package novatest

import "context"

// LockReason implements [instances.Locker].
func (n *Nova) LockReason(ctx context.Context, id string) (string, error) {
	defer n.enter()()
	return n.guest(id).LockReason, ctx.Err()
}

// Lock implements [instances.Locker].
func (n *Nova) Lock(ctx context.Context, id, reason string) error {
	defer n.enter()()
	g := n.guest(id)
	g.Locked = true
	g.LockReason = reason
	return ctx.Err()
}

// Unlock implements [instances.Locker].
func (n *Nova) Unlock(ctx context.Context, id string) error {
	defer n.enter()()
	g := n.guest(id)
	g.Locked = false
	g.LockReason = ""
	return ctx.Err()
}
