package apitest

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
)

// recorder records a handler's response.
type recorder struct {
	http.ResponseWriter
	seen Exchange
}

// Unwrap is for [http.ResponseController].
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func (r *recorder) WriteHeader(status int) {
	if r.seen.Status == 0 {
		r.seen.Status, r.seen.Header = status, r.Header().Clone()
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(p []byte) (int, error) {
	if r.seen.Status == 0 {
		r.seen.Status, r.seen.Header = http.StatusOK, r.Header().Clone()
	}
	r.seen.Answer = append(r.seen.Answer, p...)
	return r.ResponseWriter.Write(p)
}

// Checked wraps a handler and fails the test if an exchange violates the document.
func Checked(t *testing.T, h http.Handler) http.Handler {
	t.Helper()
	c := Described(t)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rec := &recorder{ResponseWriter: w, seen: Exchange{Method: r.Method, URL: r.URL}}
		var body bytes.Buffer
		r.Body = io.NopCloser(io.TeeReader(r.Body, &body))
		h.ServeHTTP(rec, r)
		if rec.seen.Status == 0 || IsPage(r.URL.Path) { // the client had gone, or is a browser
			return
		}
		rec.seen.Body = body.Bytes()
		for _, problem := range c.Violations(rec.seen) {
			t.Errorf("%s %s %.200s\nis not as described: %s", r.Method, r.URL, body.Bytes(), problem)
		}
	})
}

// IsPage reports whether a path belongs to the pages, which the description leaves out.
func IsPage(path string) bool { return strings.HasPrefix(path, "/ui") }
