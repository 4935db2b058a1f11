package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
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
	"github.com/prometheus/client_golang/prometheus"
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
// of its code. It watches nodes and disk, and renews leases. A commit has deadlines and a metric, is
// checked against Cinder's schema, and is remembered. Its answer, log line and audit record have the
// released fields. The floor has no router, access rules, records or drivers.
type floor struct {
	noSnapshots

	requests map[[sha256.Size]byte]bool // only Raft's goroutine uses them
	raft     *raft.Raft
	schema   *jsonschema.Schema
	log      hclog.Logger
	took     *prometheus.HistogramVec
	audit    chan record
	joined   atomic.Bool
}

// change is an entry of the log.
type change struct {
	Request string `cbor:"1,keyasint"`
	Host    string `cbor:"2,keyasint"`
	Reason  string `cbor:"3,keyasint"`
}

// record is a line of the audit file, without its hash.
type record struct {
	Number   int               `json:"number"`
	Node     string            `json:"node"`
	At       time.Time         `json:"at"`
	Request  string            `json:"request"`
	User     string            `json:"user"`
	Project  string            `json:"project"`
	Roles    []string          `json:"roles"`
	From     string            `json:"from"`
	Method   string            `json:"method"`
	Path     string            `json:"path"`
	Asked    map[string]string `json:"asked"`
	Reason   string            `json:"reason"`
	Status   int               `json:"status"`
	Previous string            `json:"previous"`

	written chan struct{} // closed after the write
}

const floorSchema = `{
	"type": "object", "anyOf": [{"required": ["binary"]}, {"required": ["service"]}], "additionalProperties": false,
	"properties": {
		"binary": {"type": "string", "minLength": 1, "maxLength": 255},
		"service": {"type": "string", "minLength": 1, "maxLength": 255},
		"host": {"type": ["string", "null"], "minLength": 1, "maxLength": 255, "pattern": "^[a-zA-Z0-9-._#@:/+]*$"},
		"disabled_reason": {"type": "string", "minLength": 1, "maxLength": 255}
	}
}`

// floorTimeout bounds each wait of a request.
const floorTimeout = 10 * time.Second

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
	f.raft, f.log, f.audit = r, hclog.New(nil), make(chan record, 4096)
	f.took = prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "request_seconds"}, []string{"method", "route", "status"})
	go func() { exit(watch(ctx, i, base, dir, &f.joined)) }() // both end the process
	go func() { exit(f.writeAudit(filepath.Join(dir, "audit"))) }()
	go renewLease(ctx, r, base)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path == leasePath {
			confirmed(w, r)
			return
		}
		began := time.Now()
		if err := f.commit(w, req); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		f.took.WithLabelValues(req.Method, disablePath, "200").Observe(time.Since(began).Seconds())
	}), err
}

func (f *floor) commit(w http.ResponseWriter, req *http.Request) error {
	if !f.joined.Load() {
		return errors.New("gossip lacks a node")
	}
	conn, end := http.NewResponseController(w), time.Now().Add(floorTimeout)
	if err := errors.Join(conn.SetReadDeadline(end), conn.SetWriteDeadline(end)); err != nil {
		return err
	}
	doc, err := jsonschema.UnmarshalJSON(http.MaxBytesReader(w, req.Body, 1<<20))
	if err := errors.Join(err, f.schema.Validate(doc)); err != nil {
		return err
	}
	body, _ := doc.(map[string]any) // the schema has checked the types
	c := change{Request: uuid.NewString()}
	c.Host, _ = body["host"].(string)
	c.Reason, _ = body["disabled_reason"].(string)
	entry, err := cbor.Marshal(c)
	if err == nil {
		err = f.raft.Apply(entry, floorTimeout).Error()
	}
	if err != nil {
		return err
	}
	binary, _ := body["binary"].(string)
	f.note(req, c, binary)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Openstack-Api-Version", "volume 3.0")
	w.Header().Set("Vary", "OpenStack-API-Version")
	w.Header().Set("X-Compute-Request-Id", "req-"+c.Request)
	w.Header().Set("X-Openstack-Request-Id", "req-"+c.Request)
	body["status"], body["disabled"], body["service"] = "disabled", true, ""
	return json.NewEncoder(w).Encode(body)
}

// note logs a change, and waits until its audit record is written.
func (f *floor) note(req *http.Request, c change, binary string) {
	r := record{
		Node: "node1", At: time.Now().UTC(), Request: c.Request, Roles: []string{"admin"}, From: req.RemoteAddr, Method: req.Method, Path: req.URL.Path,
		Asked: map[string]string{"binary": binary, "host": c.Host}, Reason: c.Reason, Status: http.StatusOK,
	}
	r.User, r.Project, _ = strings.Cut(req.Header.Get("X-Auth-Token"), ":")
	f.log.Info("audited request", "user", r.User, "roles", r.Roles, "from", r.From, "method", r.Method, "path", r.Path, "asked", "binary="+binary+" host="+c.Host,
		"reason", r.Reason, "status", r.Status, "code", "", "failover", "", "request", r.Request, "suppressed", 0)
	r.written = make(chan struct{})
	f.audit <- r
	<-r.written // a failed write ends the process
}

// auditAtOnce is how many records may share a write, as in Lockstep.
const auditAtOnce = 64

// writeAudit appends records, each with the hash of the one before, until a write fails or the file
// is moved. Those that wait share a write.
func (f *floor) writeAudit(path string) error {
	file, err := os.Create(path)
	var lines []byte
	for number, hash := 0, ""; err == nil; {
		lines = lines[:0]
		records := f.waitingRecords()
		for _, r := range records {
			number++
			r.Number, r.Previous = number, hash
			line, _ := json.Marshal(r) // texts and a time always encode
			sum := sha256.Sum256(line)
			hash = hex.EncodeToString(sum[:])
			lines = append(append(lines, line[:len(line)-1]...), `,"hash":"`+hash+"\"}\n"...)
		}
		if _, err = os.Stat(path); err == nil {
			_, err = file.Write(lines)
		}
		for _, r := range records {
			close(r.written)
		}
	}
	return err
}

// waitingRecords waits for a record, and returns it with those that follow at once.
func (f *floor) waitingRecords() []record {
	all := []record{<-f.audit}
	for len(all) < auditAtOnce && len(f.audit) > 0 {
		all = append(all, <-f.audit)
	}
	return all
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
