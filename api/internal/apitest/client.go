package apitest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
)

// Answer is what came back.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte
}

// At returns what is at a path of keys and indices in the JSON of the body.
func (a Answer) At(t *testing.T, path ...any) any {
	t.Helper()
	var v any
	if err := json.Unmarshal(a.Body, &v); err != nil {
		t.Fatalf("body %q: %v", a.Body, err)
	}
	for _, step := range path {
		switch key := step.(type) {
		case string:
			m, _ := v.(map[string]any)
			v = m[key]
		case int:
			l, _ := v.([]any)
			if key >= len(l) {
				return nil
			}
			v = l[key]
		}
	}
	return v
}

// Message returns what a fault or a problem says.
func (a Answer) Message(t *testing.T) string {
	t.Helper()
	if detail, ok := a.At(t, "detail").(string); ok {
		return detail
	}
	faults, _ := a.At(t).(map[string]any)
	for _, fault := range faults {
		if m, ok := fault.(map[string]any); ok {
			text, _ := m["message"].(string)
			return text
		}
	}
	return ""
}

// Client sends requests straight to a handler.
type Client struct {
	T       *testing.T
	Handler http.Handler
	Headers map[string]string
}

// NewClient returns an administrator of [Project] at the latest microversion. Its exchanges are [Checked].
func NewClient(t *testing.T, s *api.Server) *Client {
	t.Helper()
	return &Client{T: t, Handler: Checked(t, s.Handler()), Headers: map[string]string{
		"X-Auth-Token": "admin:" + Project, "OpenStack-API-Version": "volume 3.70",
	}}
}

// With returns a client that sends another header.
func (c *Client) With(name, value string) *Client {
	next := &Client{T: c.T, Handler: c.Handler, Headers: map[string]string{name: value}}
	for k, v := range c.Headers {
		if k != name {
			next.Headers[k] = v
		}
	}
	return next
}

// Do sends a request; a body is text, or is sent as JSON.
func (c *Client) Do(method, path string, body any) Answer {
	c.T.Helper()
	var reader io.Reader
	switch b := body.(type) {
	case nil:
	case string:
		reader = strings.NewReader(b)
	default:
		raw, err := json.Marshal(b)
		if err != nil {
			c.T.Fatal(err)
		}
		reader = bytes.NewReader(raw)
	}
	r := httptest.NewRequestWithContext(c.T.Context(), method, path, reader)
	for k, v := range c.Headers {
		r.Header.Set(k, v)
	}
	if body != nil && r.Header.Get("Content-Type") == "" {
		r.Header.Set("Content-Type", "application/json")
	}
	w := httptest.NewRecorder()
	c.Handler.ServeHTTP(w, r)
	return Answer{Status: w.Code, Header: w.Result().Header, Body: w.Body.Bytes()}
}

// Bare sends a request that says nothing of its body.
func (c *Client) Bare(method, path, body string) Answer {
	c.T.Helper()
	r := httptest.NewRequestWithContext(c.T.Context(), method, path, strings.NewReader(body))
	for k, v := range c.Headers {
		r.Header.Set(k, v)
	}
	w := httptest.NewRecorder()
	c.Handler.ServeHTTP(w, r)
	return Answer{Status: w.Code, Header: w.Result().Header, Body: w.Body.Bytes()}
}

// WantStatus fails the test unless an answer has a status.
func WantStatus(t *testing.T, a Answer, want int) {
	t.Helper()
	if a.Status != want {
		t.Fatalf("got status %d, want %d; body %s", a.Status, want, a.Body)
	}
}

type obj = map[string]any

// AsObj returns a JSON object, or nil for any other value.
func AsObj(v any) map[string]any {
	o, _ := v.(obj)
	return o
}

// WantAnswers checks the status of each answer, and that its body has a text.
func WantAnswers(t *testing.T, all []Answered) {
	t.Helper()
	for _, tc := range all {
		if tc.Got.Status != tc.Want || !strings.Contains(string(tc.Got.Body), tc.Says) {
			t.Errorf("%s: got %d %s, want %d with %q", tc.Name, tc.Got.Status, tc.Got.Body, tc.Want, tc.Says)
		}
	}
}

// Answered is a row of [WantAnswers]. The struct has no name, so that rows need no keys.
type Answered = struct {
	Name string
	Got  Answer
	Want int
	Says string
}
