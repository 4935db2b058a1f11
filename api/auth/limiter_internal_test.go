package auth

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A flood of checks for one token delays only the checks of that token, and the queue
// stays bounded.
func TestCheckLimiter(t *testing.T) {
	t.Parallel()
	const atOnce, each, queue, most = 2, 1, 4, 10
	const patience, check = 5 * time.Second, 3 * time.Second
	type asked struct {
		key   string
		after time.Duration
	}
	repeat := func(n int, key string) (all []asked) {
		for range n {
			all = append(all, asked{key: key})
		}
		return all
	}
	for name, test := range map[string]struct {
		asked    []asked
		answered map[string]int // checks that had their turn
		last     time.Duration  // when the last had its turn
	}{
		"different tokens":               {append(repeat(1, "a"), repeat(1, "b")...), map[string]int{"a": 1, "b": 1}, 0},
		"one token, one after the other": {repeat(2, "a"), map[string]int{"a": 2}, check},
		"one token, many":                {repeat(9, "a"), map[string]int{"a": 2}, check},
		"another during a flood":         {append(repeat(9, "a"), asked{"b", time.Second}), map[string]int{"a": 2, "b": 1}, check},
		"floods about more tokens than are checked at once": {
			append(append(repeat(5, "a"), repeat(5, "b")...), asked{"c", patience + time.Second}), map[string]int{"a": 2, "b": 2, "c": 1}, 2 * check,
		},
		"more than may wait in all": {append(append(repeat(4, "a"), repeat(4, "b")...), repeat(4, "c")...), nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newCheckLimiter(atOnce, each, queue, most, patience)
				var mu sync.Mutex
				answered, last, begin := map[string]int{}, time.Duration(0), time.Now()
				var all sync.WaitGroup
				for _, a := range test.asked {
					all.Go(func() {
						<-time.After(a.after)
						leave, err := s.enter(t.Context(), a.key)
						if err != nil {
							if !errors.Is(err, ErrUnavailable) {
								t.Error(err)
							}
							return
						}
						mu.Lock()
						answered[a.key]++
						last = max(last, time.Since(begin))
						mu.Unlock()
						<-time.After(check)
						leave()
					})
				}
				all.Wait()
				if test.answered != nil && (fmt.Sprint(answered) != fmt.Sprint(test.answered) || last != test.last) {
					t.Errorf("answered %v, the last after %v; want %v, %v", answered, last, test.answered, test.last)
				}
				if s.waiting != 0 || len(s.keys)+len(s.waitingByAddress) != 0 || len(s.slots) != 0 {
					t.Errorf("%d wait, %d keys, %d addresses, %d slots are left", s.waiting, len(s.keys), len(s.waitingByAddress), len(s.slots))
				}
			})
		})
	}
}

// A check that finds the queue full fails at once.
func TestCheckLimiterRefusesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newCheckLimiter(1, 1, 2, 3, time.Minute)
		ctx, end := context.WithCancel(t.Context())
		leave, err := s.enter(ctx, "a")
		if err != nil {
			t.Fatal(err)
		}
		var all sync.WaitGroup
		wait := func(key string) {
			all.Go(func() {
				if _, err := s.enter(ctx, key); !errors.Is(err, ErrUnavailable) {
					t.Errorf("%s: %v", key, err)
				}
			})
			synctest.Wait()
		}
		wait("a")
		wait("a")
		begin := time.Now()
		for range 2 {
			if _, err := s.enter(ctx, "a"); !errors.Is(err, ErrUnavailable) {
				t.Errorf("one token: %v", err)
			}
			wait("b")
			if _, err := s.enter(ctx, "c"); !errors.Is(err, ErrUnavailable) {
				t.Errorf("in all: %v", err)
			}
		}
		if passed := time.Since(begin); passed != 0 {
			t.Errorf("it took %v", passed)
		}
		end()
		leave()
		all.Wait()
	})
}

// Checks of one token leave room for checks of others.
func TestTokensAreCheckedByTheirIDs(t *testing.T) {
	t.Parallel()
	var text string
	var known [2]string
	for i := range known {
		token, e, err := NewToken("alice", "p", []string{RoleMember}, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		known[i] = token
		text += fmt.Sprintf("- {id: %s, user: alice, project: p, roles: [member], hash: %q}\n", e.ID, e.Hash)
	}
	synctest.Test(t, func(t *testing.T) {
		tokens, err := OpenTokens("f", func(string) ([]byte, error) { return []byte("tokens:\n" + text), nil })
		if err != nil {
			t.Fatal(err)
		}
		ctx, end := context.WithCancel(t.Context())
		id, _ := idOf(known[0])
		leave, err := tokens.checks.enter(ctx, id)
		if err != nil {
			t.Fatal(err)
		}
		var all sync.WaitGroup
		for range checksOfOne {
			all.Go(func() { _, _ = tokens.Authenticate(ctx, known[0][:len(known[0])-1]+"x") }) // they wait until the end
		}
		synctest.Wait()
		if _, err := tokens.Authenticate(ctx, known[0]); !errors.Is(err, ErrUnavailable) {
			t.Errorf("one check too many: %v", err)
		}
		if caller, err := tokens.Authenticate(ctx, known[1]); err != nil || caller.User != "alice" {
			t.Errorf("another token: %v, %v", caller, err)
		}
		end()
		leave()
		all.Wait()
	})
}
