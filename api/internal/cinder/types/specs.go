package types

import (
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// specs holds the handlers for the specs of one kind of type. Its fields are what differs
// between volume types and group types in Cinder.
type specs struct {
	field     string // holds the specs in bodies; also names the schema of such a body
	oneSchema string // of a body with one spec
	addStatus int
	dropType  string // content type of the answer to a deletion
	missing   string // format of the message for an unknown key, with the type's ID and the key

	// read returns the type in the path, with the specs that the caller may see.
	read func(x *kit.Exchange) (id string, pairs []fsm.KeyValue, err error)
	// edit sets specs of the type in the path, or drops one.
	edit func(x *kit.Exchange, set []fsm.KeyValue, drop string) error
}

// list answers GET for all specs.
func (s specs) list(x *kit.Exchange) error {
	_, pairs, err := s.read(x)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{s.field: kit.Metadata(pairs)})
}

// show answers GET for one key.
func (s specs) show(x *kit.Exchange) error {
	id, pairs, err := s.read(x)
	if err != nil {
		return err
	}
	key := x.Param("key")
	i := slices.IndexFunc(pairs, func(kv fsm.KeyValue) bool { return kv.Key == key })
	if i < 0 {
		return web.NewFault(http.StatusNotFound, s.missing, id, key)
	}
	return x.JSON(http.StatusOK, kit.Metadata(pairs[i:i+1]))
}

// add answers POST with the added specs.
func (s specs) add(x *kit.Exchange) error {
	body, err := x.Valid(s.field)
	if err != nil {
		return err
	}
	pairs, err := s.store(x, body)
	if err != nil {
		return err
	}
	return x.JSON(s.addStatus, map[string]any{s.field: kit.Metadata(pairs)})
}

// set answers PUT for one key.
func (s specs) set(x *kit.Exchange) error {
	body, err := x.Valid(s.oneSchema)
	if err != nil {
		return err
	}
	if body.Only() != x.Param("key") {
		return web.BadRequest("Request body and URI mismatch")
	}
	pairs, err := s.store(x, web.Object{s.field: body.Raw()})
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, kit.Metadata(pairs))
}

// store commits the specs of a body and returns them.
func (s specs) store(x *kit.Exchange, body web.Object) ([]fsm.KeyValue, error) {
	pairs, err := kit.PairsOf(body, s.field)
	if err != nil {
		return nil, err
	}
	return pairs, s.edit(x, pairs, "")
}

// drop answers DELETE for one key.
func (s specs) drop(x *kit.Exchange) error {
	if err := s.edit(x, nil, x.Param("key")); err != nil {
		return err
	}
	x.Empty(http.StatusAccepted, s.dropType)
	return nil
}
