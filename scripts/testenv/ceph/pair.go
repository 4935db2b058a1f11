package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

// longestStart bounds the start of both clusters, and the return of a killed site.
const longestStart = 6 * time.Minute

// pair is two sites that mirror each other.
type pair struct {
	mu   sync.Mutex
	a, b *site
}

func startPair(ctx context.Context, dir string, opts options) (*pair, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, longestStart, fmt.Errorf("the clusters were not healthy within %v", longestStart))
	defer cancel()
	port, err := freeport.Find(ctx, 2)
	if err != nil {
		return nil, err
	}
	h := newHost()
	p := &pair{}
	if p.a, err = newSite(h, dir, "a", port, opts); err != nil {
		return nil, err
	}
	if p.b, err = newSite(h, dir, "b", port+1, opts); err != nil {
		return nil, err
	}
	err = p.both(func(s *site) error { return s.create(ctx) })
	if err == nil {
		err = p.a.watch(ctx, func(ctx context.Context) error { return p.b.watch(ctx, p.introduce) })
	}
	if err == nil {
		err = p.both(func(s *site) error { return s.mirror(ctx) })
	}
	if err != nil {
		p.kill()
		return nil, errors.Join(context.Cause(ctx), err)
	}
	return p, nil
}

// both does the same at both sites at once.
func (p *pair) both(do func(*site) error) error {
	var wg sync.WaitGroup
	var errs [2]error
	for i, s := range []*site{p.a, p.b} {
		wg.Go(func() { errs[i] = do(s) })
	}
	wg.Wait()
	return errors.Join(errs[:]...)
}

func (p *pair) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.both(func(s *site) error { s.kill(); return nil })
}

// deaths describes the daemons of both sites that have ended by themselves.
func (p *pair) deaths() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.both((*site).deaths)
}

// introduce makes each site a peer of the other.
func (p *pair) introduce(ctx context.Context) error {
	token, err := p.a.run(ctx, "rbd", "mirror", "pool", "peer", "bootstrap", "create", "--site-name", "a", pool)
	if err != nil {
		return err
	}
	file := p.b.path("peer")
	if err := os.WriteFile(file, token, 0o600); err != nil {
		return err
	}
	_, err = p.b.run(ctx, "rbd", "mirror", "pool", "peer", "bootstrap", "import", "--site-name", "b", "--direction", "rx-tx", pool, file)
	return err
}

// mirror starts the mirror daemon of the site, and waits until it works.
func (s *site) mirror(ctx context.Context) error {
	if err := s.start("mirror"); err != nil {
		return err
	}
	return s.watch(ctx, s.awaitMirror)
}

func (s *site) awaitMirror(ctx context.Context) error {
	for {
		health, err := s.mirrorHealth(ctx)
		if err != nil || health == healthy {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("site %s: the health of its mirror daemon is %s", s.name, health)
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// healthy is what Ceph says about a mirror daemon that works.
const healthy = "OK"

func (s *site) mirrorHealth(ctx context.Context) (string, error) {
	out, err := s.run(ctx, "rbd", "mirror", "pool", "status", "--format", "json", pool)
	var status struct {
		Summary struct {
			Daemon string `json:"daemon_health"`
		} `json:"summary"`
	}
	if err == nil {
		err = json.Unmarshal(out, &status)
	}
	return status.Summary.Daemon, err
}

// hungAfter is how long a mirror daemon may be ill. One that replaces a killed one takes a
// while to lead its pool, because Ceph believes for 30 s that the killed one is alive.
const hungAfter = time.Minute

// tend replaces a mirror daemon that hangs, as an operator would. The one of Ceph 16 connects
// again after a failover has blocklisted it, but sometimes never leads its pool again.
func (p *pair) tend(ctx context.Context, s *site) {
	const every = 5 * time.Second
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	well := time.Now()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		attempt, cancel := context.WithTimeout(ctx, every)
		health, err := s.mirrorHealth(attempt)
		cancel()
		if err != nil || health == healthy { // a killed site does not answer
			well = time.Now()
		}
		// A test may have just started a new daemon, which needs its own time to become healthy.
		if time.Since(well) < hungAfter || p.mirrorAge(s) < hungAfter {
			continue
		}
		if err := p.obey(ctx, []string{"mirror", s.name}); err == nil {
			fmt.Printf("replaced the mirror daemon of site %s, which was ill for %v\n", s.name, time.Since(well).Round(time.Second))
		}
		well = time.Now()
	}
}

// mirrorAge returns how long the mirror daemon of a site has run, or 0 for a killed site.
func (p *pair) mirrorAge(s *site) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range s.daemons {
		if d.kind == "mirror" {
			return time.Since(d.started)
		}
	}
	return 0
}

// control does what the lines that come in through a Unix socket ask for.
func (p *pair) control(ctx context.Context, path string) (net.Listener, error) {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			line, _ := bufio.NewReader(conn).ReadString('\n')
			answer := "ok"
			if err := p.obey(ctx, strings.Fields(line)); err != nil {
				answer = string(bytes.ReplaceAll([]byte(err.Error()), []byte("\n"), []byte(" ")))
			}
			fmt.Fprintln(conn, answer)
			_ = conn.Close()
		}
	}()
	return listener, nil
}

func (p *pair) obey(ctx context.Context, words []string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	sites := map[string]*site{"a": p.a, "b": p.b}
	if len(words) < 2 || len(words) > 3 || sites[words[1]] == nil {
		return fmt.Errorf("unknown request %q: want an action, a or b, and optionally a daemon", words)
	}
	s := sites[words[1]]
	if len(words) == 3 {
		return s.signal(words[2], words[0])
	}
	switch words[0] {
	case "kill":
		s.kill()
		return nil
	case "start":
		return s.restart(ctx)
	case "replace":
		return s.replace(ctx)
	case "mirror":
		return s.restartMirror()
	}
	return fmt.Errorf("unknown request %q: want kill, start, replace or mirror", words[0])
}

// restart starts the daemons of a killed site, and waits until clients can use it.
func (s *site) restart(ctx context.Context) error {
	if len(s.daemons) > 0 {
		return fmt.Errorf("site %s runs already", s.name)
	}
	ctx, cancel := context.WithTimeout(ctx, longestStart)
	defer cancel()
	return s.each(ctx,
		[]string{"start", "mon"}, []string{"start", "mgr"}, []string{"start", "osd"},
		[]string{"ceph", "osd", "down", "0"}, // or clients look for the killed one
		[]string{"rbd", "ls", pool},          // answered once the OSD works
		[]string{"start", "mirror"})
}
