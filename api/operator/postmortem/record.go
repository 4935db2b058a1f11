package postmortem

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/text/visible"
)

// These begin the records on a page. A record is one line, so it cannot end its block.
const (
	fence    = "\n```json\n"
	runFence = "\n```json run\n"
)

// ErrNoRecord says that a report lacks the record of its failover.
var ErrNoRecord = errors.New("it has no record: export the failover or the drill again once it has ended, with the role operator")

// Record returns the record in a report that was written as Markdown or JSON. It returns the
// bytes whose hash the audit files of the nodes hold.
func Record(written []byte) ([]byte, error) {
	all, err := records(written, fence, func(r export) [][]byte { return [][]byte{r.Failover.Record} })
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, ErrNoRecord
	}
	return all[0], nil
}

// RunRecords is like [Record] for the runs, or the drills, that had ended when the report was written.
func RunRecords(written []byte) ([][]byte, error) {
	return records(written, runFence, func(r export) (all [][]byte) {
		for _, run := range append(r.Failover.Runs, r.Drills...) {
			all = append(all, run.Record)
		}
		return append(all, r.Drill.Record)
	})
}

// export is the JSON of a [Report], a [DrillReport] or a [PeriodReport].
type export struct {
	Failover client.Failover `json:"failover"`
	Drill    client.Run      `json:"drill"`
	Drills   []client.Run    `json:"drills"`
}

// records returns the lines after a mark in Markdown, or what pick finds in JSON.
func records(written []byte, mark string, pick func(export) [][]byte) (all [][]byte, err error) {
	var found [][]byte
	if bytes.HasPrefix(bytes.TrimSpace(written), []byte("{")) {
		var r export
		if err := json.Unmarshal(written, &r); err != nil {
			return nil, fmt.Errorf("read the report: %w", err)
		}
		found = pick(r)
	} else {
		for _, block := range bytes.Split(bytes.ReplaceAll(written, []byte("\r\n"), []byte("\n")), []byte(mark))[1:] {
			line, _, _ := bytes.Cut(block, []byte("\n"))
			found = append(found, line)
		}
	}

	for _, record := range found {
		if len(record) == 0 {
			continue
		}
		var compact bytes.Buffer
		if err := json.Compact(&compact, record); err != nil {
			return nil, fmt.Errorf("read a record: %w", err)
		}
		all = append(all, visible.OriginalJSON(compact.Bytes()))
		if mark == fence {
			break // later blocks may be an operator's own notes
		}
	}
	return all, nil
}
