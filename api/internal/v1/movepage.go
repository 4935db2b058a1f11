package v1

import (
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A page of a move also ends after this many bytes or this time, because records differ in
// size, and drivers in speed.
const (
	pageBytes = 4 << 20
	pageTime  = 2 * time.Second
)

// page is a part of one of the lists of a move.
type page[T any] struct {
	client.MovePage[T]

	bytes int // of the items that can be large
}

// fillPage returns the items that add makes of the first records.
func fillPage[T any](records iter.Seq[fsm.Record], add func(*page[T], fsm.Record) error) (page[T], error) {
	p, began := page[T]{Items: []T{}}, time.Now()
	for r := range records {
		if err := add(&p, r); err != nil {
			return p, err
		}
		if len(p.Items) == web.MaxLimit || p.bytes >= pageBytes || time.Since(began) >= pageTime {
			key := r.Key()
			p.Next = string(key.Kind) + "/" + key.ID
			break
		}
	}
	return p, nil
}

func answerPage[T any](x *web.Exchange, records iter.Seq[fsm.Record], add func(*page[T], fsm.Record) error) error {
	p, err := fillPage(records, add)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, p.MovePage)
}

// markedRecords returns the records after the marker of the request.
func markedRecords(x *web.Exchange) (iter.Seq[fsm.Record], error) {
	marker := x.Query.Get("marker")
	kind, id, _ := strings.Cut(marker, "/")
	after := fsm.RecordKey{Kind: fsm.RecordKind(kind), ID: id}
	if marker != "" && !slices.Contains(fsm.RecordKinds(), after.Kind) {
		return nil, badMarker(marker)
	}
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	return x.State.Records(after), nil
}

func badMarker(marker string) error {
	return web.FieldFault("marker", web.Cut(marker), fmt.Sprintf("marker %q must be the field next of the page before.", web.Cut(marker)))
}
