package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// MoveServing is the phase of a deployment in which no move is under way.
const MoveServing = "serving"

// The phases of a move from Cinder, or back to it. Users cannot write during them.
//
//openapi:enum move_phase
const (
	MoveImporting = "importing" // the deployment takes records, and serves no user
	MoveChecking  = "checking"  // members look for the records at the storage, or their findings keep the gates shut
	MovePaused    = "paused"    // nothing changes, so that Cinder can take over
)

// moveTime is how long a node may take for a step of a move, such as a digest of all records.
const moveTime = 30 * time.Second

// Move says how far a deployment has moved in or out.
//
//openapi:name move_state
type Move struct {
	Tally // of the records as they were imported

	Phase    string        `json:"phase" see:"operator" enum:"serving,importing,checking,paused"`
	Index    uint64        `json:"index" see:"operator"`           // of the log entry that began the phase
	Imported bool          `json:"imported" see:"operator"`        // an import has opened the deployment
	Source   MoveSource    `json:"source,omitzero" see:"operator"` // zero before the first batch
	Round    uint64        `json:"round" see:"operator"`           // of the checks; each finish begins a new one
	Checks   []ImportCheck `json:"checks" see:"operator"`
}

// MoveSource names the dump that records come from.
type MoveSource struct {
	Cloud string    `json:"cloud" see:"operator" request:"required"` // the same in all dumps of one Cinder
	At    time.Time `json:"at" see:"operator" request:"required,maxLength=64"`
}

// Tally sums up the records of an import.
//
//openapi:request move_finish
type Tally struct {
	Records     uint64 `json:"records" see:"operator" request:"required"`
	Volumes     uint64 `json:"volumes" see:"operator" request:"required"`
	Snapshots   uint64 `json:"snapshots" see:"operator" request:"required"`
	Attachments uint64 `json:"attachments" see:"operator" request:"required"`
	Digest      string `json:"digest" see:"operator" request:"required,unbounded"` // of the records, in hexadecimal digits; empty without any
}

// ImportCheck is the search for one cluster's records at its storage.
//
//openapi:name move_check
type ImportCheck struct {
	Cluster    string `json:"cluster" see:"operator"`
	Member     string `json:"member" see:"operator"` // who searches
	Checked    uint64 `json:"checked" see:"operator"`
	Total      uint64 `json:"total" see:"operator"`
	OutOfReach uint64 `json:"out_of_reach" see:"operator"` // volumes that a failover has left at another site
	Findings   uint64 `json:"findings" see:"operator"`
	Unchecked  string `json:"unchecked" see:"operator"` // what the driver cannot check
	Problem    string `json:"problem" see:"operator"`   // what holds the check up
	Done       bool   `json:"done" see:"operator"`
}

// ImportFinding is a difference between a record and the storage.
//
//openapi:name move_finding
type ImportFinding struct {
	VolumeID   string `json:"volume_id" see:"operator"`
	SnapshotID string `json:"snapshot_id,omitempty" see:"operator"`
	Kind       string `json:"kind" see:"operator"`
	Detail     string `json:"detail" see:"operator"`
}

// ImportPreview is what the check of a cluster would say about some of its volumes.
type ImportPreview struct {
	Check    ImportCheck     `json:"check" see:"operator"` // of these volumes, but for Total; a Problem ends the preview
	Findings []ImportFinding `json:"findings" see:"operator"`
	Next     string          `json:"next" see:"operator"` // marker of the next volumes; empty after the last
}

// RecordKey names a record that moves.
type RecordKey struct {
	Kind string `json:"kind" see:"operator" request:"required,unbounded"`
	ID   string `json:"id" see:"operator" request:"required,unbounded"`
}

// RecordHash tells whether a record differs from that of a dump.
type RecordHash struct {
	RecordKey

	Hash string `json:"hash" see:"operator"` // empty if the node cannot read the record's secrets
}

// ImportBatch is a part of an import. Each list has at most 1000 items.
//
//openapi:request move_batch
type ImportBatch struct {
	Source  MoveSource  `json:"source" request:"required"`
	Replace bool        `json:"replace,omitempty"` // even if the last batch came from a newer dump, or another cloud
	Put     []byte      `json:"put,omitempty"`     // as package fsm encodes records, with their secrets in clear
	Drop    []RecordKey `json:"drop,omitempty"`
}

// ExportedConnection is how the server of an attachment reaches its volume.
type ExportedConnection struct {
	AttachmentID string          `json:"attachment_id" see:"operator"`
	Info         json.RawMessage `json:"connection_info,omitempty" see:"operator"` // may hold passwords
	Problem      string          `json:"problem,omitempty" see:"operator"`         // why no driver has told it
}

// MovePage is a page of one of the lists of a move.
type MovePage[T any] struct {
	Items []T    `json:"items" see:"operator"`
	Next  string `json:"next" see:"operator"` // marker of the next page; empty on the last one; any page may be short
}

// RecordHashPage is a page of the keys and hashes of the records.
type RecordHashPage = MovePage[RecordHash]

// ImportFindingPage is a page of what the last round of checks has found.
type ImportFindingPage = MovePage[ImportFinding]

// ExportedConnectionPage is a page of the connections of a paused deployment.
type ExportedConnectionPage = MovePage[ExportedConnection]

// RecordPage is a page of records. Each item has several, encoded as in an [ImportBatch].
type RecordPage = MovePage[[]byte]

// Move returns the state of the move.
func (c *Client) Move(ctx context.Context) (Move, error) {
	return ask[Move](ctx, c, request{method: http.MethodGet, path: "/v1/move"})
}

// RecordHashes yields the key and the hash of each record.
func (c *Client) RecordHashes(ctx context.Context) iter.Seq2[RecordHash, error] {
	return moveList[RecordHash](ctx, c, http.MethodGet, "hashes")
}

// Import puts and drops records. It ends a check that is under way.
func (c *Client) Import(ctx context.Context, batch ImportBatch) error {
	return c.do(ctx, moveStep("batches", batch), nil)
}

// PreviewTime is how long one page of an import preview may take. A member loads its driver for each,
// and checks up to 1,000 records at the storage.
const PreviewTime = 5 * time.Minute

// PreviewImport asks what would stop the finish in a cluster. It changes nothing, so Cinder may run.
func (c *Client) PreviewImport(ctx context.Context, cluster, marker string) (ImportPreview, error) {
	return ask[ImportPreview](ctx, c, request{
		method: http.MethodGet, path: "/v1/move/previews/" + url.PathEscape(cluster), query: url.Values{"marker": {marker}}, wait: PreviewTime,
	})
}

// FinishImport begins a round of checks at the storage, if the records have this tally.
func (c *Client) FinishImport(ctx context.Context, want Tally) (Move, error) {
	return ask[Move](ctx, c, moveStep("finish", want))
}

// ImportFindings yields what the last round of checks has found.
func (c *Client) ImportFindings(ctx context.Context) iter.Seq2[ImportFinding, error] {
	return moveList[ImportFinding](ctx, c, http.MethodGet, "findings")
}

// ImportOpening lets the deployment serve after a round of checks.
//
//openapi:request move_open
type ImportOpening struct {
	Round          uint64 `json:"round" request:"required,minimum=1"`
	AcceptFindings bool   `json:"accept_findings"`
}

// OpenImport lets the deployment serve, after a round of checks has ended.
func (c *Client) OpenImport(ctx context.Context, round uint64, acceptFindings bool) (Move, error) {
	return ask[Move](ctx, c, moveStep("open", ImportOpening{Round: round, AcceptFindings: acceptFindings}))
}

// ReplicationCorrection says whether the storage replicates a volume.
//
//openapi:request move_correction
type ReplicationCorrection struct {
	VolumeID   string `json:"volume_id" request:"required,minLength=1"`
	Replicated bool   `json:"replicated" request:"required"`
}

// CorrectReplication changes whether failovers promote a volume. It does not change the storage.
func (c *Client) CorrectReplication(ctx context.Context, correction ReplicationCorrection) error {
	return c.do(ctx, moveStep("corrections", correction), nil)
}

// PauseForExport ends all changes and failovers, until [Client.CancelExport].
func (c *Client) PauseForExport(ctx context.Context) (Move, error) {
	return ask[Move](ctx, c, moveStep("pause", nil))
}

// ExportConnections yields the connections of a paused deployment. A driver may make new
// passwords for them, so read the records afterwards.
func (c *Client) ExportConnections(ctx context.Context) iter.Seq2[ExportedConnection, error] {
	return moveList[ExportedConnection](ctx, c, http.MethodPost, "connections")
}

// StorageRelease makes the drivers of a paused deployment leave the storage alone.
//
//openapi:request move_release
type StorageRelease struct {
	Index uint64 `json:"index" request:"required,minimum=1"` // of the pause in which the connections were read
}

// ReleaseStorage makes the drivers of a paused deployment leave the storage alone. Pause is the
// index of the move in which the connections were read.
func (c *Client) ReleaseStorage(ctx context.Context, pause uint64) (Move, error) {
	return ask[Move](ctx, c, moveStep("release", StorageRelease{Index: pause}))
}

// ExportRecords yields all records in batches, each encoded as in an [ImportBatch]. They are of
// one state only if the deployment stays paused.
func (c *Client) ExportRecords(ctx context.Context) iter.Seq2[[]byte, error] {
	return moveList[[]byte](ctx, c, http.MethodPost, "records", "backups", "true")
}

// CancelExport lets a paused deployment serve again.
func (c *Client) CancelExport(ctx context.Context) (Move, error) {
	return ask[Move](ctx, c, moveStep("cancel", nil))
}

func moveStep(name string, body any) request {
	return request{method: http.MethodPost, path: "/v1/move/" + name, body: body, wait: moveTime}
}

func moveList[T any](ctx context.Context, c *Client, method, name string, query ...string) iter.Seq2[T, error] {
	return pages(func(marker string) ([]T, string, error) {
		page, err := ask[MovePage[T]](ctx, c, request{method: method, path: "/v1/move/" + name, query: given(append([]string{"marker", marker}, query...)...), wait: moveTime})
		return page.Items, page.Next, err
	})
}
