package chunked

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
)

const version = "1.0.0"

// maxValue bounds one value of a document, in bytes. The longest is a volume's metadata, as a string.
const maxValue = 4 * record.MaxVolume

// document reads a JSON object that has one long list, an element at a time.
type document struct {
	*download

	limit   io.LimitedReader
	decoder *json.Decoder
	fields  map[string]any // where the values of other keys go
}

func (p place) document(ctx context.Context, suffix string, fields map[string]any) *document {
	d := &document{download: p.download(ctx, p.Key+suffix), fields: fields}
	d.limit = io.LimitedReader{R: bufio.NewReaderSize(d.download, 64<<10), N: maxValue}
	d.decoder = json.NewDecoder(&d.limit)
	return d
}

// begin reads up to the first element of a list.
func (d *document) begin(list string) error {
	if err := d.expect('{'); err != nil {
		return err
	}
	if err := d.readFields(list); err != nil {
		return err
	}
	return d.expect('[')
}

// element reads the next element of the list.
func (d *document) element(into any) error {
	d.limit.N = maxValue
	return d.blame(d.decoder.Decode(into))
}

// end reads what follows the last element.
func (d *document) end() error {
	if err := d.expect(']'); err != nil {
		return err
	}
	return d.readFields(json.Delim('}'))
}

func (d *document) expect(want json.Delim) error {
	got, err := d.decoder.Token()
	if err == nil && got != want {
		err = fmt.Errorf("need %v at byte %d", want, d.decoder.InputOffset())
	}
	return d.blame(err)
}

func (d *document) readFields(until json.Token) error {
	for {
		token, err := d.decoder.Token()
		if err != nil || token == until {
			return d.blame(err)
		}
		key, ok := token.(string)
		if !ok {
			return d.blame(fmt.Errorf("it has no %v", until))
		}
		into, ok := d.fields[key]
		if !ok {
			into = new(json.RawMessage)
		}
		if err := d.decoder.Decode(into); err != nil {
			return d.blame(err)
		}
	}
}
