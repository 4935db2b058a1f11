package clients_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/gophercloud/gophercloud/v2"
)

// output is the output of a client.
type output struct {
	code           int // exit code; -1 if the client could not run
	stdout, stderr string
}

// row is a row of a list, or the properties of one record, by name. JSON values other than
// strings stay in JSON.
type row map[string]string

// rows parses a list: a table with borders, or JSON.
func (o output) rows() ([]row, error) {
	if text := strings.TrimSpace(o.stdout); strings.HasPrefix(text, "[") {
		var list []map[string]any
		if err := json.Unmarshal([]byte(text), &list); err != nil {
			return nil, fmt.Errorf("standard output is no JSON list: %w", err)
		}
		var rows []row
		for _, record := range list {
			rows = append(rows, plain(record))
		}
		return rows, nil
	}
	return o.table()
}

// table parses the first table.
func (o output) table() (rows []row, err error) {
	var names []string
	for line := range strings.Lines(o.stdout) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "|") {
			continue
		}
		cells := strings.Split(strings.Trim(line, "|"), "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		switch {
		case names == nil:
			names = cells
		case len(cells) != len(names):
			return nil, fmt.Errorf("line %q has %d columns, want %d", line, len(cells), len(names))
		default:
			r := row{}
			for i, name := range names {
				r[name] = cells[i]
			}
			rows = append(rows, r)
		}
	}
	if names == nil {
		return nil, errors.New("standard output has no table")
	}
	return rows, nil
}

// record parses the properties of one record: a table with two columns, or JSON.
func (o output) record() (row, error) {
	if text := strings.TrimSpace(o.stdout); strings.HasPrefix(text, "{") {
		var fields map[string]any
		if err := json.Unmarshal([]byte(text), &fields); err != nil {
			return nil, fmt.Errorf("standard output is no JSON object: %w", err)
		}
		return plain(fields), nil
	}
	rows, err := o.table()
	if err != nil {
		return nil, err
	}
	r := row{}
	for _, line := range rows {
		for _, name := range []string{"Property", "Name", "Volume stats"} {
			if _, ok := line[name]; ok && len(line) == 2 {
				r[line[name]] = line["Value"]
			}
		}
	}
	return r, nil
}

func plain(fields map[string]any) row {
	r := row{}
	for name, value := range fields {
		if text, ok := value.(string); ok {
			r[name] = text
			continue
		}
		var text strings.Builder
		enc := json.NewEncoder(&text)
		enc.SetEscapeHTML(false)
		_ = enc.Encode(value) // the value came from JSON
		r[name] = strings.TrimSpace(text.String())
	}
	return r
}

// requestID matches the request id that clients append to the server's message.
var requestID = regexp.MustCompile(` \(Request-ID: req-[0-9a-f-]{36}\)`)

// complaint returns a client's error message without the request id, which the message
// must contain.
func (o output) complaint() (string, error) {
	text := strings.TrimPrefix(strings.TrimSpace(o.stderr), "ERROR: ")
	if !requestID.MatchString(text) {
		return "", fmt.Errorf("standard error has no request id: %q", text)
	}
	return requestID.ReplaceAllString(text, ""), nil
}

// complain formats an error of gophercloud like those of the other clients.
func complain(err error) string {
	refused, ok := errors.AsType[gophercloud.ErrUnexpectedResponseCode](err)
	if !ok {
		return err.Error()
	}
	var faults map[string]struct{ Message string }
	if json.Unmarshal(refused.Body, &faults) != nil {
		return err.Error()
	}
	for _, f := range faults {
		return fmt.Sprintf("%s (HTTP %d) (Request-ID: %s)", f.Message, refused.Actual,
			refused.ResponseHeader.Get("X-Openstack-Request-Id"))
	}
	return err.Error()
}
