package openstack_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// answersAfter is a service that takes so long for each request.
type answersAfter time.Duration

func (d answersAfter) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := ticks.Sleep(r.Context(), time.Duration(d)); err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("key"))}, nil
}

func TestBusyBarbicanGetsMostOfTheRequestTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for delay, works := range map[time.Duration]bool{15 * time.Second: true, 25 * time.Second: false} {
			barbican := openstack.NewBarbican(cloudOf(answersAfter(delay)), "http://barbican.example")
			if _, err := barbican.Secret(t.Context(), "", "id"); (err == nil) != works {
				t.Errorf("an answer after %v gives the error %v", delay, err)
			}
		}
	})
}
