package cli

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/postmortem"
	"github.com/lockstep-storage/lockstep/cmd/internal/audit"
)

// proof says whether an exported failover is the one in a node's audit files.
type proof struct {
	Failover string   `json:"failover"`
	SHA256   string   `json:"sha256"`  // of the record in the export
	Genuine  bool     `json:"genuine"` // the files have the same hash
	Node     string   `json:"node"`    // that recorded the failover; empty if the files lack it
	Number   uint64   `json:"number"`  // of the record in the audit files
	Summary  []string `json:"summary"` // made from the record, and not from the text around it
}

// prove compares the record in an export with the audit files in dir.
func prove(dir, export string) (*proof, error) {
	text, err := os.ReadFile(export)
	if err != nil {
		return nil, err
	}
	record, err := postmortem.Record(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", export, err)
	}
	shown, err := api.RecordedFailover(record)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", export, err)
	}
	var f client.Failover
	if err := json.Unmarshal(shown, &f); err != nil {
		return nil, fmt.Errorf("%s: %w", export, err)
	}
	ends, err := audit.Ends(dir)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(record)
	p := &proof{Failover: f.ID, SHA256: hex.EncodeToString(sum[:]), Summary: postmortem.New(f).Summary}
	for _, r := range ends {
		if r.Ended.Failover == f.ID && !p.Genuine {
			p.Node, p.Number, p.Genuine = r.Node, r.Number, r.Ended.SHA256 == p.SHA256 //mutant:export-proved-by-its-name
		}
	}
	return p, nil
}

// problem returns why the export is not proved. A nil proof has no problem.
func (p *proof) problem(dir, export string) error {
	switch {
	case p == nil || p.Genuine:
		return nil
	case p.Node == "":
		return fmt.Errorf("%s has no end of failover %q: try the audit files of the other nodes", dir, p.Failover)
	}
	return fmt.Errorf("%s was changed: %s recorded another end of failover %q, in record %d", export, p.Node, p.Failover, p.Number)
}
