package postmortem

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/internal/visible"
)

// fence begins the record on a page. The record is one line, so it cannot end the block.
const fence = "\n```json\n"

// Record returns the record in a report that was written as Markdown or JSON. It returns the
// bytes whose hash the audit files of the nodes hold.
func Record(written []byte) ([]byte, error) {
	var record []byte
	if bytes.HasPrefix(bytes.TrimSpace(written), []byte("{")) {
		var r Report
		if err := json.Unmarshal(written, &r); err != nil {
			return nil, fmt.Errorf("read the report: %w", err)
		}
		record = r.Failover.Record
	} else if _, after, ok := bytes.Cut(bytes.ReplaceAll(written, []byte("\r\n"), []byte("\n")), []byte(fence)); ok {
		record, _, _ = bytes.Cut(after, []byte("\n"))
	}
	if len(record) == 0 {
		return nil, errors.New("it has no record: export the failover again once it has ended")
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, record)
	return visible.OriginalJSON(compact.Bytes()), err
}
