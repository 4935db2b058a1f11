package openstack_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestGlanceJudgesTheUsersRightToImageData(t *testing.T) {
	t.Parallel()
	requests := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := r.Header.Get("X-Auth-Token")
		requests <- r.Method + " " + token
		switch {
		case r.Method == http.MethodPost, r.Method == http.MethodDelete:
			_, _ = w.Write([]byte("{}"))
		case token == "denied":
			w.WriteHeader(http.StatusForbidden)
		case r.Header.Get("Range") != "":
			w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
		default:
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	defer server.Close()
	session := func(context.Context) (*gophercloud.ProviderClient, error) {
		return &gophercloud.ProviderClient{TokenID: "node"}, nil
	}
	glance := openstack.NewGlance(openstack.Cloud{Session: session, Transport: server.Client().Transport}, server.URL)

	for _, token := range []string{"allowed", "denied"} {
		for _, err := range []error{glance.CheckDownload(t.Context(), token, "i"), glance.CheckUpload(t.Context(), token, api.Image{})} {
			_, isRefused := errors.AsType[*api.GlanceRefusal](err)
			if isRefused != (token == "denied") || (err != nil && !isRefused) {
				t.Errorf("%s: got %v", token, err)
			}
		}
		var got []string
		for len(requests) > 0 {
			got = append(got, <-requests)
		}
		if want := []string{"GET " + token, "POST " + token, "PUT " + token, "DELETE node"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
