package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// floorCommand is [bareCommand] for a node of the floor.
const floorCommand = "floor-node"

func startFloor(ctx context.Context, dir string, started *processes) (system, error) {
	body := disabling()
	leader, err := startNodes(ctx, floorCommand, dir, started, disablePath, body)
	return system{name: "floor", ops: map[work]op{
		commit: func(ctx context.Context, _ int) error { return call(ctx, http.MethodPut, leader+disablePath, body) },
	}}, err
}

// floor is bare Raft with the duties that Lockstep cannot drop, done with the same libraries and none
// of its code. It watches nodes and disk. For a commit it checks a schema, remembers the request, and
// writes a log line and an audit record. It has no router, access rules, metrics, leases or drivers.
type floor struct {
	noSnapshots

	requests map[[sha256.Size]byte]bool // only Raft's goroutine uses them
	raft     *raft.Raft
	schema   *jsonschema.Schema
	log      hclog.Logger
	audit    chan change
	joined   atomic.Bool
}

// change is both an entry of the log and an audit record.
type change struct {
	Request  string    `cbor:"1,keyasint" json:"request"`
	Host     string    `cbor:"2,keyasint" json:"host"`
	Reason   string    `cbor:"3,keyasint" json:"reason"`
	At       time.Time `cbor:"-"          json:"at"`
	User     string    `cbor:"-"          json:"user"`
	From     string    `cbor:"-"          json:"from"`
	Path     string    `cbor:"-"          json:"path"`
	Previous string    `cbor:"-"          json:"previous"`
}

const floorSchema = `{
	"type": "object", "required": ["binary"], "additionalProperties": false,
	"properties": {
		"binary": {"type": "string", "minLength": 1, "maxLength": 255},
		"host": {"type": "string", "minLength": 1, "maxLength": 255, "pattern": "^[a-zA-Z0-9-._#@:/+]*$"},
		"disabled_reason": {"type": "string", "minLength": 1, "maxLength": 255}
	}
}`

func (f *floor) serve(ctx context.Context, r *raft.Raft, i, base int, dir string) (http.Handler, error) {
	debug.SetGCPercent(1600) // the most that Lockstep allows itself under load
	c := jsonschema.NewCompiler()
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(floorSchema))
	if err == nil {
		err = c.AddResource("body.json", doc)
	}
	if err == nil {
		f.schema, err = c.Compile("body.json")
	}
	f.raft, f.log, f.audit = r, hclog.New(nil), make(chan change, 4096)
	go func() { exit(watch(ctx, i, base, dir, &f.joined)) }() // both end the process
	go func() { exit(f.writeAudit(filepath.Join(dir, "audit"))) }()
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if err := f.commit(w, req); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}), err
}

func (f *floor) commit(w http.ResponseWriter, req *http.Request) error {
	if !f.joined.Load() {
		return errors.New("gossip lacks a node")
	}
	raw, err := io.ReadAll(req.Body)
	if err != nil {
		return err
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
	if err := errors.Join(err, f.schema.Validate(doc)); err != nil {
		return err
	}
	body, _ := doc.(map[string]any) // the schema has checked the types
	c := change{Request: uuid.NewString(), At: time.Now(), User: req.Header.Get("X-Auth-Token"), From: req.RemoteAddr, Path: req.URL.Path}
	c.Host, _ = body["host"].(string)
	c.Reason, _ = body["disabled_reason"].(string)
	entry, err := cbor.Marshal(c)
	if err == nil {
		err = f.raft.Apply(entry, 10*time.Second).Error()
	}
	if err != nil {
		return err
	}
	f.log.Info("audited request", "user", c.User, "from", c.From, "path", c.Path, "asked", c.Host, "reason", c.Reason, "request", c.Request)
	f.audit <- c
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Openstack-Request-Id", c.Request)
	body["status"] = "disabled"
	return json.NewEncoder(w).Encode(body)
}

// writeAudit appends records, each with the hash of the one before, until a write fails.
func (f *floor) writeAudit(path string) error {
	file, err := os.Create(path)
	for previous := ""; err == nil; {
		c := <-f.audit
		c.Previous = previous
		line, _ := json.Marshal(c) // texts and a time always encode
		sum := sha256.Sum256(line)
		previous = hex.EncodeToString(sum[:])
		_, err = file.Write(append(line, '\n'))
	}
	return err
}

// ApplyBatch implements [raft.BatchingFSM].
func (f *floor) ApplyBatch(logs []*raft.Log) []any {
	for _, l := range logs {
		var c change
		if l.Type == raft.LogCommand && cbor.Unmarshal(l.Data, &c) == nil {
			f.requests[sha256.Sum256([]byte(c.Request))] = true
		}
	}
	return make([]any, len(logs))
}

// Apply implements [raft.FSM].
func (f *floor) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }
