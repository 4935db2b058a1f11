package backups_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/s3"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/swift"
)

// objectServer speaks enough of Swift below /v1, and of S3 elsewhere. Every container exists.
type objectServer struct {
	url string

	mu        sync.Mutex
	objects   map[string][]byte // by container/name
	upload    []byte            // the parts of the only multipart upload
	requests  int
	intercept func(http.ResponseWriter, *http.Request) (answered bool)
}

func newObjectServer(t testing.TB) *objectServer {
	t.Helper()
	s := &objectServer{objects: map[string][]byte{}}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *objectServer) configs(t testing.TB) []backups.Config {
	t.Helper()
	return []backups.Config{
		{Swift: swift.Config{URL: s.url + "/v1/AUTH_{project}"}},
		{S3: s3.Config{URL: s.url, AccessKey: "id", SecretKeyFile: secretFile(t)}},
	}
}

func (s *objectServer) setIntercept(intercept func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = intercept
}

// refuseIf answers some requests with an error status.
func (s *objectServer) refuseIf(status int, matches func(*http.Request) bool) {
	s.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
		isRefused := matches(r)
		if isRefused {
			w.WriteHeader(status)
		}
		return isRefused
	})
}

// refuseFirstAttempts answers each request with 503, and takes its repetition.
func (s *objectServer) refuseFirstAttempts() {
	attempts := map[string]int{}
	s.refuseIf(http.StatusServiceUnavailable, func(r *http.Request) bool {
		attempts[r.Method+r.RequestURI]++
		return attempts[r.Method+r.RequestURI]%2 == 1
	})
}

func (s *objectServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the client has given up
	}
	if content, found := s.handleLocked(w, r, body); found {
		http.ServeContent(w, r, "", time.Unix(1e9, 0), bytes.NewReader(content))
	}
}

// handleLocked answers a request, or returns the object to send. A slow reader must not hold the lock.
func (s *objectServer) handleLocked(w http.ResponseWriter, r *http.Request, body []byte) (content []byte, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	if s.intercept != nil && s.intercept(w, r) {
		return nil, false
	}
	path := strings.TrimSuffix(r.URL.Path, "/")
	query := r.URL.Query()
	switch {
	case strings.HasSuffix(path, "/volumebackups"):
		s.listObjects(w, path, query)
	case query.Has("uploads"):
		s.upload = nil
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case query.Has("partNumber"):
		s.upload = append(s.upload, body...)
	case r.Method == http.MethodPost:
		s.objects[path] = s.upload
		fmt.Fprint(w, "<CompleteMultipartUploadResult><Bucket>b</Bucket></CompleteMultipartUploadResult>")
	case r.Method == http.MethodPut:
		s.objects[path] = body
	case r.Method == http.MethodDelete:
		delete(s.objects, path)
		w.WriteHeader(http.StatusNoContent)
	default:
		content, found = s.objects[path]
		if !found {
			w.WriteHeader(http.StatusNotFound)
		}
	}
	return content, found
}

func (s *objectServer) listObjects(w io.Writer, container string, query url.Values) {
	var listed []struct{ Name string }
	for _, path := range slices.Sorted(maps.Keys(s.objects)) {
		name, isInside := strings.CutPrefix(path, container+"/")
		if isInside && strings.HasPrefix(name, query.Get("prefix")) && name > query.Get("marker")+query.Get("start-after") {
			listed = append(listed, struct{ Name string }{name})
		}
	}
	if strings.HasPrefix(container, "/v1/") {
		_ = json.NewEncoder(w).Encode(listed[:min(len(listed), 1000)])
		return
	}
	fmt.Fprint(w, "<ListBucketResult>")
	for _, object := range listed {
		fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", object.Name)
	}
	fmt.Fprint(w, "</ListBucketResult>")
}
