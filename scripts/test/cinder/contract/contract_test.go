// Package contract_test replays recorded requests to a running OpenStack Cinder against a
// real cluster of three nodes. It compares status, headers and body, after normalising what
// differs between runs. All answers must agree, apart from the deviations that are listed
// with their reasons.
package contract_test

import (
	"net/http"
	"strings"
	"testing"
)

const (
	ours   = "11111111-1111-4111-8111-111111111111"
	others = "22222222-2222-4222-8222-222222222222"
	theirs = "aaaaaaaa-aaaa-4aaa-8aaa-aaaaaaaaaaaa"
)

func TestCompareAnswers(t *testing.T) {
	t.Parallel()
	header := func(kv ...string) http.Header {
		h := http.Header{}
		for i := 0; i < len(kv); i += 2 {
			h.Set(kv[i], kv[i+1])
		}
		return h
	}
	for name, tc := range map[string]struct {
		got, want answer
		differs   string // part of the only difference; empty for no difference
	}{
		"same":               {got: answer{Status: 200, Body: `{"a": 1}`}, want: answer{Status: 200, Body: `{"a":1}`}},
		"status":             {got: answer{Status: 200}, want: answer{Status: 202}, differs: "status: got 200, want 202"},
		"value":              {got: answer{Body: `{"a": {"b": 1}}`}, want: answer{Body: `{"a":{"b":2}}`}, differs: "body.a.b: got 1, want 2"},
		"number and text":    {got: answer{Body: `{"a": "1"}`}, want: answer{Body: `{"a": 1}`}, differs: `body.a: got "1", want 1`},
		"missing":            {got: answer{Body: `{}`}, want: answer{Body: `{"a": null}`}, differs: "body.a: missing"},
		"extra field":        {got: answer{Body: `{"a": null}`}, want: answer{Body: `{}`}, differs: "want none"},
		"order of a list":    {got: answer{Body: `[1, 2, 3]`}, want: answer{Body: `[1, 2, 4]`}, differs: "body[2]"},
		"length of a list":   {got: answer{Body: `[1]`}, want: answer{Body: `[1, 1]`}, differs: "body"},
		"times":              {got: answer{Body: `["2026-01-01T00:00:00.000000"]`}, want: answer{Body: `["2025-01-01T00:00:00.123456"]`}},
		"time and null":      {got: answer{Body: `[null]`}, want: answer{Body: `["2025-01-01T00:00:00.123456"]`}, differs: "body[0]"},
		"ids":                {got: answer{Body: `["` + ours + `"]`}, want: answer{Body: `["` + theirs + `"]`}},
		"ids that change":    {got: answer{Body: `["` + ours + `","` + others + `"]`}, want: answer{Body: `["` + theirs + `","` + theirs + `"]`}, differs: "body[1]"},
		"text is compared":   {got: answer{Body: "a"}, want: answer{Body: "b"}, differs: `got "a", want "b"`},
		"header":             {got: answer{Header: header("Vary", "a")}, want: answer{Header: header("Vary", "b")}, differs: "header Vary"},
		"header missing":     {want: answer{Header: header("Vary", "b")}, differs: "header Vary"},
		"extra header":       {got: answer{Header: header("Vary", "b")}, differs: "want none"},
		"incidental headers": {got: answer{Header: header("Date", "now", "X-Lockstep-Failover-Id", "f", "Location", "/v1/failovers/f")}},
		"another location":   {got: answer{Header: header("Location", "/v3")}, differs: "header Location"},
		"request ids":        {got: answer{Header: header("X-Openstack-Request-Id", "req-"+ours)}, want: answer{Header: header("X-Openstack-Request-Id", "req-"+theirs)}},
		"scheduler":          {got: answer{Body: `{"services":[]}`}, want: answer{Body: `{"services":[{"binary":"cinder-scheduler"}]}`}},
		"any host":           {got: answer{Body: `{"os-vol-host-attr:host":"vol1@aa#aa"}`}, want: answer{Body: `{"os-vol-host-attr:host":"vol3@aa#aa"}`}},
		"no host":            {got: answer{Body: `{"os-vol-host-attr:host":null}`}, want: answer{Body: `{"os-vol-host-attr:host":"vol3@aa#aa"}`}, differs: "host"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			diffs := compareAnswers(newPairs(), tc.got, tc.want)
			switch {
			case tc.differs == "" && len(diffs) > 0:
				t.Errorf("differ: %q", diffs)
			case tc.differs != "" && (len(diffs) != 1 || !strings.Contains(diffs[0], tc.differs)):
				t.Errorf("got %q, want one with %q", diffs, tc.differs)
			}
		})
	}
}

func TestRequestsHaveOurIDs(t *testing.T) {
	t.Parallel()
	p := newPairs()
	p.bind(ours, theirs)
	p.bind(others, theirs) // a known id keeps its partner
	if got := p.ours("/volumes/" + theirs + "/x"); got != "/volumes/"+ours+"/x" {
		t.Errorf("got %q", got)
	}
}

// A deviation counts only if it is exactly as listed.
func TestDeviations(t *testing.T) {
	t.Parallel()
	d := deviations{
		"a": {Differs: []string{"^status: got 400, want 202$", "^header X"}},
		"u": {Unreachable: true},
	}
	for title, tc := range map[string]struct {
		name    string
		differs []string
		unmet   string
		ok      bool
	}{
		"as listed":                          {name: "a", differs: []string{"status: got 400, want 202", "header X: got a"}, ok: true},
		"listed, but agrees":                 {name: "a"},
		"only one of two listed differences": {name: "a", differs: []string{"status: got 400, want 202"}},
		"an unlisted difference":             {name: "a", differs: []string{"status: got 400, want 202", "header X: a", "body: b"}},
		"not listed":                         {name: "b", differs: []string{"status"}},
		"agrees":                             {name: "b", ok: true},
		"unreachable":                        {name: "u", unmet: "no", ok: true},
		"reached":                            {name: "u"},
		"not reached":                        {name: "b", unmet: "no"},
		"not reached, but listed":            {name: "a", unmet: "no"},
	} {
		if problems := d.problems(tc.name, tc.differs, tc.unmet); (len(problems) == 0) != tc.ok {
			t.Errorf("%s: got %q, want ok %v", title, problems, tc.ok)
		}
	}
}

// The list in the repository is valid, and names only exchanges that are sent.
func TestListOfDeviations(t *testing.T) {
	t.Parallel()
	listed, err := loadDeviations()
	if err != nil {
		t.Fatal(err)
	}
	for _, seq := range sequences(t) {
		for _, st := range seq.steps {
			delete(listed, seq.title(st.Case))
		}
	}
	for name := range listed {
		t.Errorf("%s is listed as a deviation, but no exchange has this name", name)
	}
}
