package keep_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/agenttest"
)

// commandLink is the network of one command. A repeated request is slow, so that a command which polls for minutes costs little.
type commandLink struct {
	history *cloudHistory

	mu    sync.Mutex
	count map[string]int // by URL
}

func (l *commandLink) RoundTrip(r *http.Request) (*http.Response, error) {
	l.mu.Lock()
	l.count[r.URL.String()]++
	isPolling := l.count[r.URL.String()] > 6
	l.mu.Unlock()
	if isPolling {
		<-time.After(4 * time.Second)
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return l.history.serve(r), nil
}

// serve hands a request to the node, and records its route.
func (h *cloudHistory) serve(r *http.Request) *http.Response {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // it is in memory
	}
	received := httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), strings.NewReader(string(body)))
	received.Header = r.Header.Clone()
	w := httptest.NewRecorder()
	h.cloud.server.Load().Handler().ServeHTTP(w, received)

	if r.Method != http.MethodGet {
		h.seen.noteRequest(r.Method, r.URL.Path, body)
	}
	return w.Result()
}

// call makes a request as a member of a project, or as the operator. It reports whether that has succeeded.
func (h *cloudHistory) call(project, request string, answer any) bool {
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	r, err := http.NewRequestWithContext(h.Context(), method, "http://node"+path, strings.NewReader(body))
	h.must(err)
	r.Header.Set("X-Auth-Token", project+":"+project)
	r.Header.Set("OpenStack-API-Version", "volume 3.70")
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	response := h.serve(r)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	h.must(err)

	if method != http.MethodGet || response.StatusCode == http.StatusInternalServerError {
		synctest.Wait()
		h.tell("%s: %s: %d %.200s", project, request, response.StatusCode, text)
	}
	if response.StatusCode == http.StatusInternalServerError {
		h.fail("crashed: the request has failed in the node")
	}
	h.checkDisclosure(project, request, string(text))

	succeeded := response.StatusCode < http.StatusMultipleChoices
	if succeeded && answer != nil {
		h.must(json.Unmarshal(text, answer))
	}
	return succeeded
}

func (h *cloudHistory) mustCall(project, request string, answer any) {
	if !h.call(project, request, answer) {
		h.fail("refused: %s", request)
	}
}

// commandResult is what a command has told the operator.
type commandResult struct {
	code int
	out  string // without the progress and the errors
	text string // all of it
}

// lockstep runs a command as the operator, without a terminal.
func (h *cloudHistory) lockstep(format string, args ...any) commandResult {
	line := fmt.Sprintf(format, args...)
	var out, errs strings.Builder
	code := agenttest.RunCommand(h.Context(), agenttest.Command{
		Args: strings.Fields(line), In: strings.NewReader(""), Out: &out, Err: &errs,
		HTTP: &http.Client{Transport: &commandLink{history: h, count: map[string]int{}}}, Token: operator + ":" + operator,
	})
	synctest.Wait()

	result := commandResult{code: code, out: out.String(), text: out.String() + errs.String()}
	ending := result.text[max(0, len(result.text)-700):]
	h.tell("lockstep %s: exit code %d\n      %s", line, code, strings.ReplaceAll(strings.TrimSpace(ending), "\n", "\n      "))
	return result
}

func (h *cloudHistory) mustRun(format string, args ...any) {
	if h.lockstep(format, args...).code != 0 {
		h.fail("refused: lockstep %s", fmt.Sprintf(format, args...))
	}
}
