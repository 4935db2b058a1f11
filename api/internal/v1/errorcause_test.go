package v1_test

import (
	"errors"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// refusalIn returns the node's refusal that err wraps, or the zero value.
func refusalIn(err error) client.Error {
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		return *refusal
	}
	return client.Error{}
}

// refusesField reports whether err is a refusal with a code, because of the value of a field.
func refusesField(err error, code, field, value string) bool {
	got := refusalIn(err)
	return got.Code == code && got.Field == field && got.Value == value
}

func TestARefusalCarriesItsCauseInHeaders(t *testing.T) {
	t.Parallel()
	const cluster, action = apitest.ClusterAA, "/v3/volumes/" + ledger + "/action"
	for name, tc := range map[string]struct {
		before         fsm.Command
		method, path   string
		body           any
		cause, subject string
	}{
		"unknown route":  {nil, http.MethodGet, "/v1/nothing", nil, client.CodeUnknownRoute, ""},
		"missing run":    {nil, http.MethodGet, "/v1/runs/r", nil, client.CodeNotFound, client.SubjectRun},
		"missing volume": {nil, http.MethodGet, "/v3/volumes/v", nil, client.CodeNotFound, client.SubjectVolume},
		"disabled": {
			fsm.SetClusterDisabled{Cluster: cluster, Disabled: true},
			http.MethodPost, action,
			obj{"os-extend": obj{"new_size": 9}},
			client.CodeDisabled, cluster,
		},
		"frozen, which names no cluster to a user": {
			fsm.SetFrozen{Cluster: cluster, Frozen: true},
			http.MethodDelete, "/v3/volumes/" + ledger, nil, client.CodeFrozen, "",
		},
		"failing over": {
			fsm.RequestFailover{ID: "f", Cluster: cluster, Target: "site-b", Mode: fsm.Forced},
			http.MethodPost, "/v1/failovers",
			obj{"cluster": cluster, "backend_id": "site-b"},
			client.CodeFailingOver, "f",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := nodeWithLedger(t)
			if tc.before != nil {
				n.Do(t, tc.before)
			}
			got := apitest.NewClient(t, apitest.NewServer(t, n)).Do(tc.method, tc.path, tc.body)
			if got.Header.Get(client.HeaderErrorCause) != tc.cause || got.Header.Get(client.HeaderErrorSubject) != tc.subject {
				t.Errorf("got %v with %s, want cause %q and subject %q", got.Header, got.Body, tc.cause, tc.subject)
			}
		})
	}
}
