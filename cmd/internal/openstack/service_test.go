package openstack_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

const somewhere = "http://service.invalid"

// answers is a transport without a network. The status 0 stands for no answer.
type answers func(r *http.Request, body string) (status int, answer string)

func (a answers) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	status, answer := a(r, string(body))
	if status == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(answer))}, err
}

// cloudOf returns a cloud in which the node has the token "own". Its next login gives it "renewed",
// and a catalog with the endpoints of Nova.
func cloudOf(transport http.RoundTripper, nova ...tokens.Endpoint) openstack.Cloud {
	session := &gophercloud.ProviderClient{TokenID: "own"}
	session.ReauthFunc = func(context.Context) error {
		var login tokens.CreateResult
		login.Header = http.Header{"X-Subject-Token": {"renewed"}}
		login.Body = map[string]any{"token": tokens.ServiceCatalog{Entries: []tokens.CatalogEntry{{Type: "compute", Endpoints: nova}}}}
		return session.SetTokenAndAuthResult(login)
	}
	return openstack.Cloud{
		Session:   func(context.Context) (*gophercloud.ProviderClient, error) { return session, nil },
		Interface: "internal", Transport: transport,
	}
}

func always(status int, answer string) openstack.Cloud {
	return cloudOf(answers(func(*http.Request, string) (int, string) { return status, answer }))
}

func TestAUserNeverAsksAsTheNode(t *testing.T) {
	t.Parallel()
	for _, token := range []string{"user", ""} {
		var sent []string
		cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			sent = append(sent, r.Header.Get("X-Auth-Token")+"+"+r.Header.Get("X-Service-Token"))
			return http.StatusUnauthorized, ""
		}))
		_, err := openstack.NewGlance(cloud, somewhere).Image(t.Context(), token, "i")
		if want := []string{token + "+own", token + "+renewed"}; err == nil || !reflect.DeepEqual(sent, want) {
			t.Errorf("sent %q, %v; want %q", sent, err, want)
		}
	}
}

func TestAnUploadBeginsAgainWithANewToken(t *testing.T) {
	t.Parallel()
	var got string
	cloud := cloudOf(answers(func(r *http.Request, body string) (int, string) {
		if r.Header.Get("X-Auth-Token") != "renewed" {
			return http.StatusUnauthorized, ""
		}
		got = fmt.Sprint(r.ContentLength, " ", body)
		return http.StatusNoContent, ""
	}))
	err := openstack.NewGlance(cloud, somewhere).Upload(t.Context(), "i", "", io.NewSectionReader(strings.NewReader("data"), 0, 4))
	if err != nil || got != "4 data" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestTheCatalogMustNameOneEndpoint(t *testing.T) {
	t.Parallel()
	for region, want := range map[string]string{
		"east": "http://east.invalid/v2.1/servers/s/", "west": "http://west.invalid/compute/v2.1/servers/s/",
		"": "has 2 internal endpoints", "north": "has 0 internal endpoints",
	} {
		cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) { return http.StatusTeapot, r.URL.String() }),
			tokens.Endpoint{Region: "east", Interface: "public", URL: somewhere},
			tokens.Endpoint{Region: "east", Interface: "internal", URL: "http://east.invalid/v2.1/project"},
			tokens.Endpoint{Region: "west", Interface: "internal", URL: "http://west.invalid/compute/"})
		cloud.Region = region
		if _, err := openstack.NewNova(cloud, "").Attachment(t.Context(), "user", "s", "v"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("region %q: got %v, want %s", region, err, want)
		}
	}
}

func TestOnlyNovaItselfSaysThatAnAttachmentIsFree(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		status       int
		answer, want string
	}{
		{200, `{"volumeAttachment": {"attachment_id": "a"}}`, "a"},
		{404, `{"itemNotFound": {"code": 404, "message": "no such server"}}`, ""},
		{404, "<h1>Not Found</h1>", "error"},
		{200, `{"volumeAttachment": {}}`, "error"},
		{403, `{"forbidden": {}}`, "error"},
		{0, "", "error"},
	} {
		got, err := openstack.NewNova(always(tc.status, tc.answer), somewhere).Attachment(t.Context(), "user", "s", "v")
		if err != nil {
			got = "error"
		}
		if got != tc.want {
			t.Errorf("%d %s: got %q, %v; want %q", tc.status, tc.answer, got, err, tc.want)
		}
	}
}

func TestLocationsAreNoPropertiesOfAnImage(t *testing.T) {
	t.Parallel()
	const record = `{"id": "i", "size": 7, "virtual_size": null, "owner": "p", "tags": [], "kernel_id": null, "os_type": "linux",
		"direct_url": "rbd://b", "locations": [{"url": "rbd://a"}, {"url": "rbd://b"}]}`
	got, err := openstack.NewGlance(always(http.StatusOK, record), somewhere).Describe(t.Context(), "i")
	want := openstack.Image{ID: "i", Size: 7, Properties: map[string]string{"os_type": "linux"}, Locations: []string{"rbd://b", "rbd://a"}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestAPropertySetsNoFieldOfANewImage(t *testing.T) {
	t.Parallel()
	echo := cloudOf(answers(func(_ *http.Request, body string) (int, string) { return http.StatusCreated, body }))
	want := api.Image{ID: "i", Name: "n", Properties: map[string]string{"os_type": "linux", "visibility": "public"}}
	got, err := openstack.NewGlance(echo, somewhere).CreateImage(t.Context(), "user", want)
	if delete(want.Properties, "visibility"); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestARefusalOfGlanceIsPlainText(t *testing.T) {
	t.Parallel()
	_, err := openstack.NewGlance(always(http.StatusNotFound, `{"message": "No image<br />\n", "code": "404"}`), somewhere).Image(t.Context(), "user", "i")
	if got, ok := errors.AsType[*api.GlanceRefusal](err); !ok || *got != (api.GlanceRefusal{Status: http.StatusNotFound, Message: "No image"}) {
		t.Errorf("got %v", err)
	}
}

func TestAStalledTransferEnds(t *testing.T) {
	t.Parallel()
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	transport, err := openstack.NewTransport("", 10*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	_, err = openstack.NewGlance(cloudOf(transport), silent.URL).Describe(t.Context(), "i")
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
