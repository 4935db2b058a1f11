package session_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth/session"
)

const token = "lockstep_0011223344556677_secret"

// deployment is three nodes with their disks and their network.
type deployment struct {
	t *testing.T

	mu       sync.Mutex
	nodes    map[string]*session.Store // those that run
	stops    map[string]func()
	disks    map[string][]byte
	cutOff   string // a node that reaches no other, although they seem alive
	diskFull bool
	messages int
}

func simulate(t *testing.T, story func(*testing.T, *deployment)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := &deployment{t: t, nodes: map[string]*session.Store{}, stops: map[string]func(){}, disks: map[string][]byte{}}
		for _, name := range []string{"a", "b", "c"} {
			d.start(name)
		}
		story(t, d)
	})
}

func (d *deployment) change(do func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	do()
}

func (d *deployment) node(name string) (s *session.Store) {
	d.change(func() { s = d.nodes[name] })
	return s
}

func (d *deployment) start(name string) {
	s := session.New(session.Config{
		Peers: func() []session.Peer { return d.peersOf(name) },
		Save: func(content []byte) error {
			d.mu.Lock()
			defer d.mu.Unlock()
			if d.diskFull {
				return errors.New("no space left")
			}
			d.disks[name] = content
			return nil
		},
	})
	var saved []byte
	d.change(func() { saved = d.disks[name] })
	if saved != nil {
		if err := s.Load(saved); err != nil {
			d.t.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		<-time.After(time.Second) // for its peers to seem alive
		_ = s.Run(ctx)
	})
	d.stops[name] = func() {
		cancel()
		running.Wait()
	}
	d.t.Cleanup(d.stops[name])
	d.change(func() { d.nodes[name] = s })
}

func (d *deployment) stop(name string) {
	d.stops[name]()
	d.change(func() { delete(d.nodes, name) })
}

func (d *deployment) peersOf(name string) (peers []session.Peer) {
	for _, id := range []string{"a", "b", "c"} {
		other := d.node(id)
		if id == name {
			continue
		}
		peers = append(peers, session.Peer{ID: id, Alive: other != nil, Ask: func(ctx context.Context, question []byte) ([]byte, error) {
			var isLost bool
			d.change(func() {
				d.messages++
				isLost = d.cutOff == name || d.cutOff == id
			})
			if isLost {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return other.Answer(question)
		}})
	}
	return peers
}

func (d *deployment) logIn(node, user string) string {
	d.t.Helper()
	cookie, err := d.node(node).Begin(d.t.Context(), user, token)
	if err != nil {
		d.t.Fatal(err)
	}
	return cookie
}

func (d *deployment) open(node, cookie string) session.Session {
	d.t.Helper()
	s, err := d.node(node).Open(d.t.Context(), cookie)
	if err != nil || s.Token != token {
		d.t.Fatalf("on %s: got %+v, %v; want the session", node, s, err)
	}
	return s
}

func (d *deployment) logOut(node, cookie string) session.Logout {
	d.t.Helper()
	return d.node(node).End(d.t.Context(), d.open(node, cookie))
}

func (d *deployment) wantEnded(cookie string, nodes ...string) {
	d.t.Helper()
	for _, node := range nodes {
		if _, err := d.node(node).Open(d.t.Context(), cookie); !errors.Is(err, session.ErrEnded) {
			d.t.Errorf("on %s: got %v, want that the session has ended", node, err)
		}
	}
}

func settle() { <-time.After(10 * time.Second) }

func TestASessionBeginsAndEndsOnAllNodes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, d *deployment) {
		cookie := d.logIn("a", "ann")
		<-time.After(time.Millisecond)
		other := d.logIn("b", "ann")
		var page sync.WaitGroup
		watched := d.open("c", cookie)
		page.Go(func() { d.node("c").AwaitEnd(t.Context(), watched) })

		start := time.Now()
		if left := d.logOut("b", cookie); left.Unsaved || left.Unreached != nil {
			t.Errorf("the logout has left %+v", left)
		}
		d.wantEnded(cookie, "a", "b", "c")
		page.Wait()
		if took := time.Since(start); took > 2*time.Second {
			t.Errorf("a live page ended after %s", took)
		}
		d.open("a", other)

		settle()
		d.change(func() { d.messages = 0 })
		settle()
		d.change(func() {
			if d.messages > 0 {
				t.Errorf("idle nodes have sent %d messages", d.messages)
			}
		})
	})
}

func TestNeitherCookieNorDiskShowsTheToken(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, d *deployment) {
		cookie := d.logIn("a", "ann")
		id, text, _ := strings.Cut(cookie, ".")
		raw, err := base64.RawURLEncoding.DecodeString(text)
		if err != nil || strings.Contains(string(raw), token) {
			t.Errorf("the cookie is %q, %v", raw, err)
		}
		raw[len(raw)/2] ^= 1
		for _, bad := range []string{"", ".", id, id + ".", id + ".!", id + "." + base64.RawURLEncoding.EncodeToString(raw), token} {
			d.wantEnded(bad, "a")
		}
		d.logOut("a", cookie)
		d.change(func() {
			if saved := string(d.disks["a"]); saved == "" || strings.Contains(saved, token) || strings.Contains(saved, text) {
				t.Errorf("the disk has %q", saved)
			}
		})
	})
}

func TestANodeThatIsCutOffLogsInAndOut(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, d *deployment) {
		cookie := d.logIn("b", "ann")
		d.change(func() { d.cutOff = "a" })
		d.open("a", d.logIn("a", "bob"))
		if left := d.logOut("a", cookie); left.Unsaved || !slices.Equal(left.Unreached, []string{"b", "c"}) {
			t.Errorf("the logout has left %+v", left)
		}
		d.wantEnded(cookie, "a")
		d.open("b", cookie)

		d.stop("a")
		d.start("a")
		d.wantEnded(cookie, "a")
		d.change(func() { d.cutOff = "" })
		settle()
		d.wantEnded(cookie, "a", "b", "c")
	})
}

func TestANodeThatWasDownAcceptsNoEndedSession(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, d *deployment) {
		cookie := d.logIn("c", "ann")
		other := d.logIn("c", "bob")
		settle()
		d.stop("c")
		if left := d.logOut("a", cookie); !slices.Equal(left.Unreached, []string{"c"}) {
			t.Errorf("the logout has left %+v", left)
		}
		d.start("c")
		d.wantEnded(cookie, "c")

		d.stop("c")
		d.change(func() { delete(d.disks, "c") })
		settle()
		d.start("c")
		settle()
		d.wantEnded(cookie, "c")
		d.open("c", other)
	})
}

func TestALogoutSaysThatItIsNotSaved(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, d *deployment) {
		cookie := d.logIn("a", "ann")
		settle()
		d.change(func() { d.diskFull = true })
		if left := d.logOut("a", cookie); !left.Unsaved || left.Unreached != nil {
			t.Errorf("the logout has left %+v", left)
		}
		d.change(func() { d.diskFull = false })
		settle()
		for _, name := range []string{"a", "b", "c"} {
			d.stop(name)
		}
		d.start("a")
		d.wantEnded(cookie, "a")
	})
}

func TestASessionLastsItsLifetimeWheneverItBegins(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := session.New(session.Config{})
		d := &deployment{t: t, nodes: map[string]*session.Store{"a": s}}
		for range 40 {
			cookie := d.logIn("a", "ann")
			<-time.After(session.Lifetime - time.Minute)
			d.open("a", cookie)
			<-time.After(time.Minute)
			d.wantEnded(cookie, "a")
		}
	})
}

func TestManyLogoutsReviveNothingAndLockNobodyOut(t *testing.T) {
	t.Parallel()
	s := session.New(session.Config{})
	d := &deployment{t: t, nodes: map[string]*session.Store{"a": s}}
	bystander := d.logIn("a", "bob")
	first := d.logIn("a", "ann")
	d.logOut("a", first)
	for range 3000 {
		d.logOut("a", d.logIn("a", "ann"))
	}
	d.wantEnded(first, "a")
	d.open("a", bystander)

	// Only very many users together end the sessions of others, who then log in again.
	for i := range 2100 {
		d.logOut("a", d.logIn("a", fmt.Sprint("user", i)))
	}
	d.wantEnded(first, "a")
	d.open("a", d.logIn("a", "bob"))
	if all, err := s.Answer([]byte(`{"version":1}`)); err != nil || len(all) > 10_000 {
		t.Errorf("the store has %d bytes, %v", len(all), err)
	}
}

func TestMalformedKeysAreRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "null", `{"version":2}`, `{"version":1,"keys":[null]}`, `{"version":1,"keys":[{"secret":"c2hvcnQ="}]}`} {
		if err := session.New(session.Config{}).Load([]byte(text)); err == nil || strings.Contains(err.Error(), "c2hvcnQ") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
