package bench_test

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// mostTrips is how many round trips a failover may take from the leader, with all members up.
const mostTrips = 9

// BenchmarkFarSites counts the round trips of a forced failover until the client knows its end, less
// the time that it takes on one machine. A round trip is what the same delay adds to an echo.
func BenchmarkFarSites(b *testing.B) {
	for _, apart := range []time.Duration{40 * time.Millisecond, 150 * time.Millisecond} {
		b.Run(apart.String(), func(b *testing.B) {
			near, far := start(b, setup{files: true}), start(b, setup{files: true, apart: apart})
			trip := echoTime(b, apart)
			trips := func(at func(*deployment) *devcluster.Agent) float64 {
				return float64(far.failoversAt(b, at(far))-near.failoversAt(b, at(near))) / float64(trip)
			}
			for b.Loop() {
				atLeader, atFollower := trips((*deployment).leader), trips((*deployment).follower)
				b.ReportMetric(atLeader, "trips-at-the-leader")
				b.ReportMetric(atFollower, "trips-at-a-follower")
				if atLeader > mostTrips {
					b.Errorf("got %.1f round trips at the leader and %.1f at a follower, want at most %d at the leader", atLeader, atFollower, mostTrips)
				}
			}
			report(b, "ms-round-trip", trip)
		})
	}
}

// failoversAt returns the median time of some failovers that a client asks of one node, and follows there.
func (d *deployment) failoversAt(b *testing.B, node *devcluster.Agent) time.Duration {
	b.Helper()
	c := d.Client(client.Options{}, node)
	var took []time.Duration
	for i := range 6 {
		d.settle()
		began := time.Now()
		f, err := c.RequestFailover(b.Context(), client.FailoverRequest{Cluster: clusterName, BackendID: []string{"site-b", "default"}[i%2], Mode: client.Forced, AllowWorkingSite: true}, "")
		for err == nil && !f.Finished() {
			f, err = c.WaitFailover(b.Context(), f.ID, f.Index, 30*time.Second)
		}
		if took = append(took, time.Since(began)); err != nil || f.Phase != client.PhaseDone {
			b.Fatalf("%+v, %v", f, err)
		}
	}
	return median(took)
}

// moveAway makes the other nodes reach a configured one through a delay.
func (d *deployment) moveAway(n *devcluster.Agent) {
	config, err := os.ReadFile(n.Config)
	d.Must(err)
	text, api := string(config), netip.MustParseAddrPort(n.API)
	for _, listens := range []netip.AddrPort{api, netip.AddrPortFrom(api.Addr(), api.Port()+1)} {
		listen := fmt.Sprintf("listen: %q", listens)
		text = strings.Replace(text, listen, fmt.Sprintf("%s, advertise: %q", listen, delayed(d.TB, listens.String(), d.apart)), 1)
	}
	d.Must(os.WriteFile(n.Config, []byte(text), 0o600))
}

// serve calls handle for each connection to a new address, until the test ends.
func serve(tb testing.TB, handle func(net.Conn)) (address string) {
	tb.Helper()
	l, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	var serving sync.WaitGroup
	tb.Cleanup(func() { _ = l.Close(); serving.Wait() })
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			serving.Go(func() { handle(conn); _ = conn.Close() })
		}
	})
	return l.Addr().String()
}

// delayed returns an address that leads to another one, and adds a round trip.
func delayed(tb testing.TB, to string, trip time.Duration) string {
	tb.Helper()
	return serve(tb, func(near net.Conn) {
		<-time.After(trip) // the handshake
		far, err := new(net.Dialer).DialContext(tb.Context(), "tcp", to)
		if err != nil {
			return
		}
		var ways sync.WaitGroup
		ways.Go(func() { carry(near, far, trip/2) })
		carry(far, near, trip/2)
		ways.Wait()
	})
}

// carry writes what it reads a while later, and then closes the receiver.
func carry(from, to net.Conn, late time.Duration) {
	type packet struct {
		due  time.Time
		data []byte
	}
	packets := make(chan packet, 1024)
	go func() {
		defer close(packets)
		buf := make([]byte, 1<<16)
		for n, err := from.Read(buf); err == nil; n, err = from.Read(buf) {
			packets <- packet{time.Now().Add(late), append([]byte{}, buf[:n]...)}
		}
	}()
	for p := range packets {
		<-time.After(time.Until(p.due))
		_, _ = to.Write(p.data) // the other way notices the end
	}
	_ = to.Close()
}

func echoTime(b *testing.B, trip time.Duration) time.Duration {
	b.Helper()
	conn, err := new(net.Dialer).DialContext(b.Context(), "tcp", delayed(b, serve(b, func(c net.Conn) { _, _ = io.Copy(c, c) }), trip))
	must(b, err)
	defer func() { _ = conn.Close() }()
	var took []time.Duration
	for range 7 {
		began := time.Now()
		_, err := conn.Write([]byte{1})
		must(b, err)
		_, err = conn.Read(make([]byte, 1))
		must(b, err)
		took = append(took, time.Since(began))
	}
	return median(took)
}
