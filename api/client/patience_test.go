package client_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestWaitsForTheOnlyNodeWhileItStalls(t *testing.T) {
	t.Parallel()
	var asked atomic.Int32
	stalls := server(t, func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) <= 2 {
			<-r.Context().Done()
			return
		}
		answer(w, http.StatusOK, client.Status{Node: "node2"})
	})
	c, err := client.New([]string{gone(t), stalls}, client.Options{Attempt: 200 * time.Millisecond, Patience: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	if s, err := c.Status(t.Context()); err != nil || s.Node != "node2" {
		t.Errorf("got %+v, %v", s, err)
	}
}

// scripted answers the requests of a client without a network.
type scripted func(*http.Request) (*http.Response, error)

func (s scripted) RoundTrip(r *http.Request) (*http.Response, error) { return s(r) }

func TestWaitsAMinuteForANodeThatHadNoLeaderAndThenEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		node := scripted(func(*http.Request) (*http.Response, error) {
			if time.Since(began) >= 2*time.Minute {
				return nil, syscall.ECONNREFUSED
			}
			w := httptest.NewRecorder()
			answer(w, http.StatusServiceUnavailable, map[string]any{"code": "no_leader", "detail": "no node leads"})
			return w.Result(), nil
		})
		c, err := client.New(nil, client.Options{HTTP: &http.Client{Transport: node}, Patience: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Status(t.Context())
		if took := time.Since(began).Round(10 * time.Second); err == nil || took != 3*time.Minute {
			t.Errorf("got %v after %v, want an error after 3m", err, took)
		}
	})
}

func TestTheAnswerToItsOwnHangUpIsNoRefusal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first := true
		node := scripted(func(r *http.Request) (*http.Response, error) {
			w := httptest.NewRecorder()
			if first {
				first = false
				<-r.Context().Done()
				w.WriteHeader(499)
			} else {
				answer(w, http.StatusAccepted, client.Failover{ID: "f1"})
			}
			return w.Result(), nil
		})
		c, err := client.New(nil, client.Options{HTTP: &http.Client{Transport: node}})
		if err != nil {
			t.Fatal(err)
		}
		if f, err := c.RequestFailover(t.Context(), client.FailoverRequest{Cluster: "c@b"}, ""); err != nil || f.ID != "f1" {
			t.Errorf("got %+v, %v", f, err)
		}
	})
}

func TestWaitsBeyondAMinuteForANodeThatHoldsTheRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		elected := time.Now().Add(5 * time.Minute)
		node := scripted(func(r *http.Request) (*http.Response, error) {
			httptrace.ContextClientTrace(r.Context()).GotConn(httptrace.GotConnInfo{})
			if time.Now().Before(elected) {
				<-r.Context().Done()
				return nil, context.Cause(r.Context())
			}
			w := httptest.NewRecorder()
			answer(w, http.StatusAccepted, client.Failover{ID: "f1"})
			return w.Result(), nil
		})
		c, err := client.New(nil, client.Options{HTTP: &http.Client{Transport: node}, Patience: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		if f, err := c.RequestFailover(t.Context(), client.FailoverRequest{Cluster: "c@b"}, ""); err != nil || f.ID != "f1" {
			t.Errorf("got %+v, %v", f, err)
		}
	})
}

// slowNode answers each request after a time, unless its client leaves.
type slowNode time.Duration

func (d slowNode) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(time.Duration(d)):
		return &http.Response{StatusCode: http.StatusAccepted, Body: io.NopCloser(strings.NewReader(`{"id":"f1"}`))}, nil
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	}
}

func TestAttemptsGrowUntilASlowCommitFits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, err := client.New(nil, client.Options{HTTP: &http.Client{Transport: slowNode(22 * time.Second)}, Patience: 15 * time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		if f, err := c.RequestFailover(t.Context(), client.FailoverRequest{Cluster: "c"}, ""); err != nil || f.ID != "f1" {
			t.Errorf("got %+v, %v", f, err)
		}
	})
}

func TestWaitsForThePreflightOfAPlannedFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node := scripted(func(r *http.Request) (*http.Response, error) {
			select {
			case <-time.After(15 * time.Second):
				return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}"))}, nil
			case <-r.Context().Done():
				return nil, context.Cause(r.Context())
			}
		})
		c, err := client.New([]string{"n1", "n2", "n3"}, client.Options{HTTP: &http.Client{Transport: node}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if _, err := c.RequestFailover(ctx, client.FailoverRequest{Mode: client.Planned}, ""); err != nil {
			t.Error(err)
		}
	})
}
