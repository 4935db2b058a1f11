package v1_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const chapSecret = "CHAP user hunter2"

// hexSealer hides a secret from a search. Its key can be lost.
type hexSealer struct{ lost atomic.Bool }

func (*hexSealer) Seal(_ context.Context, secret string) (string, error) {
	return hex.EncodeToString([]byte(secret)), nil
}

func (s *hexSealer) Unseal(_ context.Context, sealed string) (string, error) {
	if s.lost.Load() {
		return "", errors.New("no node has the key k1")
	}
	secret, err := hex.DecodeString(sealed)
	return string(secret), err
}

// mover is the client of a node that has imported some records, and has not finished.
type mover struct {
	*client.Client

	node      *apitest.Node
	raw       *apitest.Client
	sealer    hexSealer
	records   []fsm.Record
	decisions chan api.Decision
}

func newMover(t *testing.T, volumes int, more ...fsm.Record) *mover {
	t.Helper()
	m := &mover{node: apitest.NewNode(t), decisions: make(chan api.Decision, 100)}
	m.node.AwaitImport(t)
	s := apitest.NewServer(t, m.node, func(cfg *api.Config) {
		cfg.Sealer, cfg.Audit = &m.sealer, func(d api.Decision) { m.decisions <- d }
	})
	url, _ := apitest.Listen(t, s)
	m.raw, m.Client = apitest.NewClient(t, s), result(client.New([]string{url}, client.Options{}))(t)
	m.records = append(more, fsm.Record{Backend: &fsm.Backend{Cluster: apitest.ClusterAA, Site: fsm.DefaultBackendID}})
	for i := range volumes {
		m.records = append(m.records, fsm.Record{Volume: &fsm.Volume{
			ID: fmt.Sprint("v", i), Size: 1, Status: fsm.StatusAvailable, Cluster: apitest.ClusterAA, Host: "vol1@aa", ProviderAuth: chapSecret,
		}})
	}
	fsm.Arrange(m.records)
	for part := range slices.Chunk(m.records, fsm.MaxImportBatch) {
		batch := client.ImportBatch{Source: client.MoveSource{Cloud: "c", At: time.Unix(1, 0)}, Put: result(fsm.EncodeRecords(part))(t)}
		if err := m.Import(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// check finishes the import, and lets the member find that no volume follows.
func (m *mover) check(t *testing.T) (round uint64) {
	t.Helper()
	round = result(m.FinishImport(t.Context(), result(m.Move(t.Context()))(t).Tally))(t).Round
	b, _ := m.node.Known().OwedCheck("vol1@aa", len(m.records))
	for _, v := range b.Volumes {
		b.Report.Findings = append(b.Report.Findings, fsm.Finding{VolumeID: v.ID, Kind: fsm.FindingNotFollowing})
	}
	m.node.Do(t, b.Report)
	return round
}

func result[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func results[T any](t *testing.T, list iter.Seq2[T, error]) (all []T) {
	t.Helper()
	for item, err := range list {
		all = append(all, result(item, err)(t))
	}
	return all
}

func TestTheListsOfAMoveLoseNothingBetweenPages(t *testing.T) {
	t.Parallel()
	const volumes = web.MaxLimit + 1
	m := newMover(t, volumes)
	if !slices.EqualFunc(results(t, m.RecordHashes(t.Context())), m.records, func(h client.RecordHash, r fsm.Record) bool { return h.Hash == r.Hash().String() }) {
		t.Error("the hashes are not those of the records that were sent")
	}
	var exported []fsm.Record
	for _, batch := range results(t, m.ExportRecords(t.Context())) {
		exported = append(exported, result(fsm.DecodeRecords(batch))(t)...)
	}
	if !slices.EqualFunc(exported, m.records, func(a, b fsm.Record) bool { return a.Hash() == b.Hash() }) {
		t.Error("the exported records are not those that were sent")
	}
	m.check(t)
	if got := len(results(t, m.ImportFindings(t.Context()))); got != volumes {
		t.Errorf("got %d findings, want %d", got, volumes)
	}
}

// deadlineNode answers a peer with the time that the request has left.
type deadlineNode struct{ *apitest.Node }

func (deadlineNode) Answer(ctx context.Context, _, _ string, _ []byte) ([]byte, error) {
	return []byte(timeLeft(ctx)), nil
}

func timeLeft(ctx context.Context) string {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline).Round(time.Minute).String()
}

func TestAPreviewMayExceedTheRequestTimeoutOnEveryMember(t *testing.T) {
	t.Parallel()
	node := newMover(t, 1).node
	var deployment string
	url, _ := apitest.Listen(t, apitest.NewServer(t, node, func(cfg *api.Config) {
		deployment = cfg.Deployment
		cfg.Node = deadlineNode{node}
		cfg.PeerTimeout = func(string) time.Duration { return client.PreviewTime }
		cfg.PreviewImport = func(ctx context.Context, _, _ string) (fsm.ReportChecked, error) {
			return fsm.ReportChecked{Done: true, Unchecked: timeLeft(ctx)}, nil
		}
	}))
	want := client.PreviewTime.String()

	user := result(client.New([]string{url}, client.Options{}))(t)
	if got := result(user.PreviewImport(t.Context(), apitest.ClusterAA, ""))(t).Check; got.Unchecked != want {
		t.Errorf("a user's request got %+v, want %s", got, want)
	}
	peer := api.NewPeerClient(deployment, "vol2", nil)
	if got := result(peer.Ask(t.Context(), "vol1", strings.TrimPrefix(url, "http://"), "preview_import", nil))(t); string(got) != want {
		t.Errorf("a peer's request got %s, want %s", got, want)
	}
}

func TestImportedSecretsReachNeitherTheStateNorTheAudit(t *testing.T) {
	t.Parallel()
	m := newMover(t, 1)
	stored := result(fsm.EncodeRecords(slices.Collect(m.node.Known().Records(fsm.RecordKey{}))))(t)
	if bytes.Contains(stored, []byte(chapSecret)) {
		t.Error("the state has the secret in clear")
	}
	if d := <-m.decisions; d.Path != "/v1/move/batches" || len(d.Asked) > 0 {
		t.Errorf("the batch is recorded as %+v", d)
	}
	apitest.WantStatus(t, m.raw.Do(http.MethodPost, "/v1/move/records", nil), http.StatusOK)
	if len(m.decisions) != 1 {
		t.Error("the secrets were read without a record")
	}

	m.sealer.lost.Store(true)
	apitest.WantAnswers(t, []apitest.Answered{
		{"an export without the key", m.raw.Do(http.MethodPost, "/v1/move/records", nil), http.StatusConflict, "volume v0 cannot move: no node has the key k1"},
		{"an import without the key", m.raw.Do(http.MethodGet, "/v1/move/hashes", nil), http.StatusOK, `"id":"v0","hash":""`},
	})
}

func TestAnExportHasTheConnectionsThatUsersSee(t *testing.T) {
	t.Parallel()
	m := newMover(t, 1, fsm.Record{Attachment: &fsm.Attachment{ID: "a1", VolumeID: "v0", Status: "attached", Connected: true, Connector: `{"host":"h"}`}})
	round := m.check(t)
	apitest.WantStatus(t, m.raw.Do(http.MethodGet, "/v1/move", nil), http.StatusOK)
	apitest.WantStatus(t, m.raw.Do(http.MethodGet, "/v1/move/findings", nil), http.StatusOK)
	result(m.OpenImport(t.Context(), round, true))(t)
	apitest.WantStatus(t, m.raw.Do(http.MethodPost, "/v1/move/connections", nil), http.StatusConflict)
	pause := result(m.PauseForExport(t.Context()))(t)
	got := result(json.Marshal(results(t, m.ExportConnections(t.Context()))))(t)
	if !strings.HasPrefix(string(got), `[{"attachment_id":"a1","connection_info":{"access_mode":"rw"`) {
		t.Errorf("the connections are %s", got)
	}
	cl, _ := m.node.Known().Cluster(apitest.ClusterAA)
	m.node.Do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Connects: true})
	if failed := m.raw.Do(http.MethodPost, "/v1/move/connections", nil); failed.At(t, "items", 0, "problem") == nil {
		t.Errorf("without a driver the connections are %s", failed.Body)
	}
	result(m.CancelExport(t.Context()))(t)
	if _, err := m.ReleaseStorage(t.Context(), pause.Index); err == nil {
		t.Error("the storage was released after the pause had ended")
	}
}

func TestAMoveRefusesBadRequests(t *testing.T) {
	t.Parallel()
	m := newMover(t, 1, fsm.Record{Attachment: &fsm.Attachment{ID: "a1", VolumeID: "gone"}})
	batch := func(at, more string) apitest.Answer {
		return m.raw.Do(http.MethodPost, "/v1/move/batches", `{"source": {"cloud": "c", "at": "`+at+`"}`+more+`}`)
	}
	const later = "2026-12-01T00:00:00Z"
	before := m.node.Known().Move()
	apitest.WantAnswers(t, []apitest.Answered{
		{"no time", batch("today", ""), http.StatusBadRequest, `"field":"source.at"`},
		{"a time that JSON cannot show", batch("9999-12-31T23:00:00-05:00", ""), http.StatusBadRequest, `"field":"source.at"`},
		{"an older dump", batch("1970-01-01T00:00:00.5Z", ""), http.StatusConflict, "--replace"},
		{"no Base64", batch(later, `, "put": "?"`), http.StatusBadRequest, `"field":"put"`},
		{"no records", batch(later, `, "put": "AAAA"`), http.StatusBadRequest, `"field":"put"`},
		{"no digest", m.raw.Do(http.MethodPost, "/v1/move/finish", client.Tally{Digest: "ab"}), http.StatusBadRequest, `"field":"digest"`},
		{"an orphan", m.raw.Do(http.MethodPost, "/v1/move/finish", before.Tally), http.StatusConflict, "attachment a1 does not fit"},
		{"no kind", m.raw.Do(http.MethodGet, "/v1/move/hashes?marker=x/y", nil), http.StatusBadRequest, `"field":"marker"`},
		{"no number", m.raw.Do(http.MethodGet, "/v1/move/findings?marker=-1", nil), http.StatusBadRequest, `"field":"marker"`},
	})
	if after := m.node.Known().Move(); after != before {
		t.Errorf("the move has changed to %+v", after)
	}
}
