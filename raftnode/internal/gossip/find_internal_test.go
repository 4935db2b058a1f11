package gossip

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// The answer must not tell a user what listens at an address, so it is the same text after the
// same time.
func TestFindDoesNotScanPorts(t *testing.T) {
	t.Parallel()
	g, _ := start(t, "a", func(*Config) {})
	var listen net.ListenConfig
	open, err := listen.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = open.Close() }()
	go func() {
		for {
			conn, err := open.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(conn, "220 mail.example.com ESMTP\r\n")
			_ = conn.Close()
		}
	}()
	var searches sync.WaitGroup
	for _, address := range []string{open.Addr().String(), "127.0.0.1:1", "nowhere.invalid:1"} {
		searches.Go(func() {
			began := time.Now()
			_, err := g.Find(t.Context(), address)
			if err == nil || !strings.HasPrefix(err.Error(), "no node of this deployment answers at "+address+": check") || time.Since(began) < findTimeout {
				t.Errorf("%s: after %v: %v", address, time.Since(began), err)
			}
		})
	}
	searches.Wait()
}

// A new node with a copied configuration has the name of another one.
func TestFindSaysThatANameIsTaken(t *testing.T) {
	t.Parallel()
	a, _ := start(t, "a", func(*Config) {})
	again, _ := start(t, "a", func(*Config) {})
	if _, err := a.Find(t.Context(), again.Addr()); err == nil || !strings.Contains(err.Error(), "a name that no other node has") {
		t.Errorf("got %v", err)
	}
}
