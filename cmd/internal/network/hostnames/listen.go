package hostnames

import (
	"context"
	"errors"
	"net"
	"sync"
)

// ListenAPI listens on the API's address. If its name has another meaning on this machine, it
// also listens there, so that local commands reach the node by the name in its certificate.
func (o Own) ListenAPI(ctx context.Context) (net.Listener, error) {
	outward, err := new(net.ListenConfig).Listen(ctx, "tcp", o.API)
	if err != nil || o.LocalAPI == "" {
		return outward, err
	}
	local, err := new(net.ListenConfig).Listen(ctx, "tcp", o.LocalAPI)
	if err != nil {
		return nil, errors.Join(err, outward.Close())
	}
	p := &pair{Listener: outward, accepted: make(chan accepted), closed: make(chan struct{})}
	var accepting sync.WaitGroup
	accepting.Go(func() { p.pass(outward) })
	accepting.Go(func() { p.pass(local) })
	p.close = sync.OnceValue(func() error {
		defer accepting.Wait()
		close(p.closed)
		return errors.Join(outward.Close(), local.Close())
	})
	return p, nil
}

// pair is a listener that also accepts the connections of a second one.
type pair struct {
	net.Listener

	accepted chan accepted
	closed   chan struct{}
	close    func() error
}

type accepted struct {
	conn net.Conn
	err  error
}

func (p *pair) pass(from net.Listener) {
	for {
		conn, err := from.Accept()
		select {
		case p.accepted <- accepted{conn, err}:
		case <-p.closed:
			if err == nil {
				_ = conn.Close()
			}
			return
		}
	}
}

// Accept implements [net.Listener].
func (p *pair) Accept() (net.Conn, error) {
	select {
	case a := <-p.accepted:
		return a.conn, a.err
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (p *pair) Close() error { return p.close() }
