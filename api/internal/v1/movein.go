package v1

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// listHashes answers GET /v1/move/hashes. A record whose secrets no node can read has no
// hash, so the import sends it again.
func (h *Handlers) listHashes(x *web.Exchange) error {
	records, err := markedRecords(x)
	if err != nil {
		return err
	}
	return answerPage(x, records, func(p *page[client.RecordHash], r fsm.Record) error {
		key := r.Key()
		item := client.RecordHash{Kind: string(key.Kind), ID: key.ID}
		if plain, err := h.unseal(x.Context(), r); err == nil {
			item.Hash = plain.Hash().String()
		}
		p.Items = append(p.Items, item)
		return nil
	})
}

// importBatch answers POST /v1/move/batches.
func (h *Handlers) importBatch(x *web.Exchange) error {
	var asked struct {
		client.ImportBatch

		// These are read as text, so that an error can name the field.
		Source struct{ Cloud, At string } `json:"source"`
		Put    string                     `json:"put"`
	}
	if err := x.Decode(h.schemas, "move_batch", &asked); err != nil {
		return err
	}

	at, err := time.Parse(time.RFC3339, asked.Source.At)
	if err != nil || fsm.TimeOf(at) <= 0 || at.UTC().Year() > 9999 {
		return web.FieldFault("source.at", asked.Source.At, fmt.Sprintf("source.at %q must be a time from 1970 to 9999, as in RFC 3339.", asked.Source.At))
	}

	put, err := decodeRecords(asked.Put)
	if err != nil {
		return err
	}
	for i, r := range put {
		if put[i], err = h.seal(x.Context(), r); err != nil { //mutant:imported-secrets-in-clear
			return err
		}
	}

	batch := fsm.ImportRecords{Put: put, Source: fsm.ImportSource{Cloud: asked.Source.Cloud, At: fsm.TimeOf(at)}, Replace: asked.Replace}
	for _, key := range asked.Drop {
		batch.Drop = append(batch.Drop, fsm.RecordKey{Kind: fsm.RecordKind(key.Kind), ID: key.ID})
	}
	return commitChange(x, "the move", batch)
}

// decodeRecords decodes a batch of records. Its error does not quote the input, which might contain a secret.
func decodeRecords(text string) (records []fsm.Record, _ error) {
	encoded, err := base64.StdEncoding.DecodeString(text)
	if err == nil && len(encoded) > 0 {
		records, err = fsm.DecodeRecords(encoded)
	}
	if err != nil {
		return nil, web.FieldFault("put", "", "put must be records in CBOR and Base64. Use the command of the nodes' release.")
	}
	return records, nil
}

// previewImport answers GET /v1/move/previews/{name}. Anything that would stop the import from finishing is reported
// in the response, not as an error.
func (h *Handlers) previewImport(x *web.Exchange) error {
	if err := x.Within(h.Timeout, x.EnsureFresh); err != nil {
		return err
	}

	cluster, after := x.Param("name"), x.Query.Get("marker")
	_, err := x.State.PreviewCheck(cluster, after, 0)
	var report fsm.ReportChecked
	problem := memberProblem(x.State, cluster)
	if err == nil && problem == "" {
		ctx, cancel := context.WithTimeout(x.Context(), client.PreviewTime)
		defer cancel()
		report, err = h.PreviewImport(ctx, cluster, after)
	}

	p := client.ImportPreview{Findings: []client.ImportFinding{}, Check: client.ImportCheck{Cluster: cluster, Total: x.State.VolumesIn(cluster), Problem: problem}}
	if err != nil {
		p.Check.Problem = explain.Error(err)
	} else if problem == "" {
		p.Check.Checked, p.Check.OutOfReach, p.Check.Unchecked, p.Check.Done = report.Checked, report.OutOfReach, report.Unchecked, report.Done
		for _, f := range report.Findings {
			p.Findings, p.Check.Findings = append(p.Findings, findingView(f)), p.Check.Findings+1
		}
		if !report.Done {
			p.Next = report.Last
		}
	}
	return x.JSON(http.StatusOK, p)
}

func findingView(f fsm.Finding) client.ImportFinding {
	return client.ImportFinding{VolumeID: f.VolumeID, SnapshotID: f.SnapshotID, Kind: string(f.Kind), Detail: f.Detail}
}

// finishImport answers POST /v1/move/finish.
func (h *Handlers) finishImport(x *web.Exchange) error {
	var asked client.Tally
	if err := x.Decode(h.schemas, "move_finish", &asked); err != nil {
		return err
	}
	var digest fsm.Hash
	if digest.UnmarshalText([]byte(asked.Digest)) != nil {
		return web.FieldFault("digest", web.Cut(asked.Digest), fmt.Sprintf("digest %q must have 64 hexadecimal digits.", web.Cut(asked.Digest)))
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	if err := checkImported(x.State); err != nil && !x.Repeated {
		return err
	}
	return advanceMove(x, fsm.FinishImport{By: x.User, Tally: fsm.Tally{
		Records: asked.Records, Volumes: asked.Volumes, Snapshots: asked.Snapshots, Attachments: asked.Attachments, Digest: digest,
	}})
}

// checkImported refuses records that do not fit each other. No batch can tell that alone.
func checkImported(state *fsm.State) error {
	if state.Move().Phase != fsm.MoveImporting {
		return nil
	}
	problems := fsm.CheckRecords(state.Records(fsm.RecordKey{}))
	if len(problems) == 0 {
		return nil
	}
	first := problems[0]
	return web.NewFault(http.StatusConflict, "The imported %s %s does not fit the other records: %s. Import the dump again.",
		first.Key.Kind, first.Key.ID, explain.Refusal(first.Why))
}

// listFindings answers GET /v1/move/findings. Its marker counts the findings before the page.
func listFindings(x *web.Exchange) error {
	marker := x.Query.Get("marker")
	skip, err := strconv.Atoi(cmp.Or(marker, "0"))
	if err != nil || skip < 0 {
		return badMarker(marker)
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	p := client.ImportFindingPage{Items: []client.ImportFinding{}}
	seen := 0
	for f := range x.State.Findings() {
		if len(p.Items) == web.MaxLimit {
			p.Next = strconv.Itoa(seen)
			break
		}
		if seen++; seen > skip {
			p.Items = append(p.Items, findingView(f))
		}
	}
	return x.JSON(http.StatusOK, p)
}

// openImport answers POST /v1/move/open.
func (h *Handlers) openImport(x *web.Exchange) error {
	var asked client.ImportOpening
	if err := x.Decode(h.schemas, "move_open", &asked); err != nil {
		return err
	}
	return advanceMove(x, fsm.OpenImport{Round: asked.Round, Accept: asked.AcceptFindings, By: x.User})
}

// correctReplication answers POST /v1/move/corrections.
func (h *Handlers) correctReplication(x *web.Exchange) error {
	var asked client.ReplicationCorrection
	if err := x.Decode(h.schemas, "move_correction", &asked); err != nil {
		return err
	}
	if err := x.Commit(asked.VolumeID, fsm.CorrectReplication{ID: asked.VolumeID, Replicated: asked.Replicated}); err != nil {
		return err
	}
	h.Log.Info("replication of a volume corrected", "volume", asked.VolumeID, "replicated", asked.Replicated, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}
