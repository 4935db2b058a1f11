// Package hostnames resolves the host names of nodes, also while DNS is down. The name servers
// may be lost with a site, which is when the other nodes need each other most.
package hostnames

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	knownPatience = time.Second      // for the lookup of a name whose last answer can stand in
	newPatience   = 15 * time.Second // for any other; it outlasts the resolver's turn to its next server
	refreshEvery  = 10 * time.Second
	nextAddress   = 2 * time.Second // for a connection, if the name has a further address

	// spareNames is how many names stay although no node has them. A node that has just started
	// may not have applied its log yet, and could not learn them again without DNS.
	spareNames = 256
)

// Lookup returns the IP addresses of a name, as [net.Resolver.LookupHost] does.
type Lookup func(ctx context.Context, host string) ([]string, error)

// Book remembers the last answer for each name. It is safe for concurrent use.
type Book struct {
	file   file
	lookup Lookup
	logger hclog.Logger

	mu     sync.Mutex
	last   answers
	failed map[string]bool // the last lookup of a known name has failed, so only Run waits for another
}

// answers has the IP addresses of each name.
type answers map[string][]string

// Open returns the book of a data directory. Only [Book.Run] writes there.
func Open(dataDir string, lookup Lookup, logger hclog.Logger) *Book {
	b := &Book{file: fileIn(dataDir), lookup: lookup, logger: logger, last: answers{}, failed: map[string]bool{}}
	saved, err := b.file.read()
	if err != nil {
		logger.Warn("ignored the remembered addresses", "error", err)
	}
	maps.Copy(b.last, saved)
	return b
}

// LookupHost returns the IP addresses of a host: the present ones, or else the last known.
func (b *Book) LookupHost(ctx context.Context, host string) ([]string, error) {
	if !isName(host) {
		return []string{host}, nil
	}
	b.mu.Lock()
	last, failed := b.last[host], b.failed[host]
	b.mu.Unlock()
	if len(last) == 0 {
		return b.ask(ctx, host, newPatience)
	}
	if !failed {
		if present, err := b.ask(ctx, host, knownPatience); err == nil {
			return present, nil
		}
	}
	return last, nil
}

// ask looks a name up, and notes the outcome.
func (b *Book) ask(ctx context.Context, host string, patience time.Duration) ([]string, error) {
	asking, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	addresses, err := b.lookup(asking, host)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err == nil:
		b.last[host] = addresses
		delete(b.failed, host)
	case len(b.last[host]) > 0 && !b.failed[host] && !errors.Is(ctx.Err(), context.Canceled):
		b.failed[host] = true
		b.logger.Warn("a name does not resolve, using its last addresses", "name", host, "addresses", b.last[host], "error", err)
	}
	return addresses, err
}

// DialContext connects to the first address of a host:port that answers.
func (b *Book) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	ips, err := b.LookupHost(ctx, host)
	for i, ip := range likeliestFirst(ips) {
		var dialer net.Dialer
		if i < len(ips)-1 {
			dialer.Timeout = nextAddress
		}
		var conn net.Conn
		conn, err = dialer.DialContext(ctx, network, net.JoinHostPort(ip, port))
		if err == nil {
			return conn, nil
		}
	}
	return nil, err
}

// Run keeps the names in some host:port addresses fresh and saved until ctx ends.
// So a follower knows the next leader's address before it first needs it.
func (b *Book) Run(ctx context.Context, addresses func() []string) error {
	saved, _ := b.file.read() // Open has reported the error
	for {
		if now := b.refresh(ctx, namesIn(addresses())); !now.equal(saved) {
			if err := b.file.write(now); err != nil {
				b.logger.Warn("could not save the addresses of the nodes", "error", err)
			} else {
				saved = now
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(refreshEvery):
		}
	}
}

func (b *Book) refresh(ctx context.Context, names []string) answers {
	var asking sync.WaitGroup
	for _, name := range names {
		asking.Go(func() { _, _ = b.ask(ctx, name, newPatience) }) // a connection to it reports the error
	}
	asking.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.last) > len(names)+spareNames {
		maps.DeleteFunc(b.last, func(name string, _ []string) bool { return !slices.Contains(names, name) })
		clear(b.failed)
	}
	return maps.Clone(b.last)
}

// equal ignores the order of a name's addresses, which name servers rotate.
func (a answers) equal(other answers) bool {
	return maps.EqualFunc(a, other, func(x, y []string) bool {
		return slices.Equal(slices.Sorted(slices.Values(x)), slices.Sorted(slices.Values(y)))
	})
}

func namesIn(addresses []string) (names []string) {
	for _, address := range addresses {
		if host, _, err := net.SplitHostPort(address); err == nil && isName(host) && !slices.Contains(names, host) {
			names = append(names, host)
		}
	}
	return names
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}
