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
	*objectReader

	limit   io.LimitedReader
	decoder *json.Decoder
	fields  map[string]any // where the values of other keys go
}

func (p location) openDocument(ctx context.Context, suffix string, fields map[string]any) *document {
	d := &document{objectReader: p.openObject(ctx, p.Key+suffix), fields: fields}
	d.limit = io.LimitedReader{R: bufio.NewReaderSize(d.objectReader, 64<<10), N: maxValue}
	d.decoder = json.NewDecoder(&d.limit)
	return d
}

// beginList reads up to the first element of a list.
func (d *document) beginList(list string) error {
	if err := d.expect('{'); err != nil {
		return err
	}
	if err := d.readFields(list); err != nil {
		return err
	}
	return d.expect('[')
}

// nextElement reads the next element of the list.
func (d *document) nextElement(into any) error {
	d.limit.N = maxValue
	return d.decodeError(d.decoder.Decode(into))
}

// endList reads what follows the last element.
func (d *document) endList() error {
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
	return d.decodeError(err)
}

func (d *document) readFields(until json.Token) error {
	for {
		token, err := d.decoder.Token()
		if err != nil || token == until {
			return d.decodeError(err)
		}
		key, ok := token.(string)
		if !ok {
			return d.decodeError(fmt.Errorf("the document has no %v", until))
		}
		into, ok := d.fields[key]
		if !ok {
			into = new(json.RawMessage)
		}
		if err := d.decoder.Decode(into); err != nil {
			return d.decodeError(err)
		}
	}
}
