package contract_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// exchange is a request and Cinder's answer to it.
type exchange struct {
	Request struct {
		Method  string      `json:"method"`
		Path    string      `json:"path"`
		Headers [][2]string `json:"headers"`
		Body    *string     `json:"body"`
	} `json:"request"`
	Response struct {
		Status  int         `json:"status"`
		Headers [][2]string `json:"headers"`
		Body    string      `json:"body"`
	} `json:"response"`
}

// call is a request without a recorded answer.
type call struct {
	Method       string          `json:"method"`
	Path         string          `json:"path"`
	Microversion string          `json:"microversion"`
	Body         json.RawMessage `json:"body"`
}

// step is one line of a sequence.
type step struct {
	Case          string            `json:"case"`
	Binds         map[string]string `json:"binds"` // ids that the answer created
	Auth          string            `json:"auth"`
	Reset         bool              `json:"reset"`
	Settle        bool              `json:"settle"`
	SettleVolumes bool              `json:"settle_volumes"`
	WaitSeconds   float64           `json:"wait_s"`
	Call          *call             `json:"call"`
	ForceState    map[string]string `json:"force_state"`
	Note          string            `json:"note"`
}

// sequence is one recording: requests in their order.
type sequence struct {
	name  string // name of its directory
	steps []step
}

// title returns the name of a case in the list of deviations.
func (s sequence) title(file string) string {
	return s.name + "/" + strings.TrimSuffix(filepath.Base(file), ".json")
}

func sequences(t *testing.T) (all []sequence) {
	t.Helper()
	for _, name := range []string{"services", "volumes"} {
		s := sequence{name: name}
		load(t, "sequence-"+name+".json", &s.steps)
		all = append(all, s)
	}
	return all
}

// load reads a file of the recording.
func load(t *testing.T, name string, into any) {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("recorded", name))
	if err == nil {
		err = json.Unmarshal(content, into)
	}
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

// answer is an answer in the form that the comparison uses.
type answer struct {
	Status int
	Header http.Header
	Body   string
}

func (x exchange) answer() answer {
	a := answer{Status: x.Response.Status, Header: http.Header{}, Body: x.Response.Body}
	for _, kv := range x.Response.Headers {
		a.Header.Add(kv[0], kv[1])
	}
	return a
}
