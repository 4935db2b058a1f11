package client_test

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// asNamed lets each node behave as its name says.
type asNamed struct{}

func (asNamed) RoundTrip(r *http.Request) (*http.Response, error) {
	delay := map[string]time.Duration{"silent": time.Hour, "far": 900 * time.Millisecond}[r.URL.Hostname()]
	if r.URL.Hostname() == "down" {
		return nil, syscall.ECONNREFUSED
	}
	select {
	case <-time.After(delay):
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func TestASilentNodeCostsOnlyItsHeadStart(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		nodes, first string
		took         time.Duration
	}{
		{"near far", "near", 0},
		{"down near", "near", 0},
		{"silent near far", "near", 250 * time.Millisecond},
		{"far silent down", "far", 900 * time.Millisecond},
		{"silent down", "silent", 2 * time.Second},
		{"silent", "silent", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := strings.Fields(c.nodes)
			api, err := client.New(nodes, client.Options{HTTP: &http.Client{Transport: asNamed{}}})
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			want := "https://" + c.first + ":9776"
			if order := api.PreferAwake(t.Context()); order[0] != want || api.Address() != want || len(order) != len(nodes) || time.Since(began) != c.took {
				t.Errorf("%s: %v after %v", c.nodes, order, time.Since(began))
			}
		})
	}
}
