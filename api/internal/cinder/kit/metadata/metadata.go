// Package metadata holds the handlers for the metadata of volumes and snapshots.
package metadata

import (
	"crypto/md5" //nolint:gosec // an entity tag
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Subject is a volume or a snapshot, seen as a record with metadata.
type Subject struct {
	Noun  string // "Volume" or "Snapshot", as in Cinder's messages
	ID    string
	Pairs []fsm.KeyValue             // the present metadata
	Edit  func(fsm.Edit) fsm.Command // returns the command that changes this record
}

// Finder returns the record that a request's path names. Volumes and snapshots each have one. Its methods are
// the metadata handlers for that kind of record, as in Finder(describedVolume).Show.
type Finder func(x *kit.Exchange) (Subject, error)

// noItem returns the error for a missing metadata key.
func (subject Subject) noItem(key string) error {
	return web.NewFault(http.StatusNotFound, "%s %s has no metadata with key %s.", subject.Noun, subject.ID, key)
}

func (subject Subject) item(key string) (fsm.KeyValue, bool) {
	i := slices.IndexFunc(subject.Pairs, func(kv fsm.KeyValue) bool { return kv.Key == key })
	if i < 0 {
		return fsm.KeyValue{}, false
	}
	return subject.Pairs[i], true
}

// Show answers GET metadata. Like Cinder, it computes the ETag from the JSON that Python
// would write, and declares the body as text.
func (find Finder) Show(x *kit.Exchange) error {
	subject, err := find(x)
	if err != nil {
		return err
	}
	body := `{"metadata": ` + pythonJSON(subject.Pairs) + "}"
	if subject.Noun == "Volume" && x.Version >= kit.WithMetadataTag {
		sum := md5.Sum([]byte(body)) //nolint:gosec // an entity tag
		x.Header().Set("Etag", hex.EncodeToString(sum[:]))
		x.Header().Del(kit.HeaderComputeID)
		x.Bytes(http.StatusOK, web.TypeHTML, []byte(body))
		return nil
	}
	x.Bytes(http.StatusOK, web.TypeJSON, []byte(body))
	return nil
}

// Merge answers POST metadata. It keeps the keys that the body does not name.
func (find Finder) Merge(x *kit.Exchange) error { return find.change(x, fsm.Edit{}) }

// Replace answers PUT metadata. It deletes the keys that the body does not name.
func (find Finder) Replace(x *kit.Exchange) error { return find.change(x, fsm.Edit{Replace: true}) }

func (find Finder) change(x *kit.Exchange, edit fsm.Edit) error {
	var err error
	if edit.Metadata, err = requestedPairs(x, "metadata", "metadata"); err != nil {
		return err
	}
	subject, err := Edit(x, find, edit)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"metadata": kit.Metadata(subject.Pairs)})
}

// requestedPairs returns the pairs that a body sets. Cinder has a schema only for the metadata of
// volumes. Its other messages are about snapshots.
func requestedPairs(x *kit.Exchange, schema, field string) ([]fsm.KeyValue, error) {
	if !strings.HasPrefix(x.Request.URL.Path, "/v3/snapshots/") {
		body, err := x.Valid(schema)
		if err != nil {
			return nil, err
		}
		return kit.PairsOf(body, field)
	}

	// For a snapshot, repeat the checks that Cinder makes in code, with its messages.
	body, err := x.Body()
	if err != nil {
		return nil, err
	}
	if !body.Has(field) || body[field][0] != '{' {
		return nil, web.BadRequest("Missing required element '%s' in request body.", field)
	}
	asked := body.Sub(field)
	for _, key := range slices.Sorted(maps.Keys(asked)) {
		if err := checkPair(key, asked[key]); err != nil {
			return nil, err
		}
	}
	return kit.PairsOf(body, field)
}

// checkPair returns Cinder's error for a pair of a snapshot's metadata, or nil.
func checkPair(key string, value json.RawMessage) error {
	const (
		invalid   = "Invalid metadata: " + kit.PrefixInvalid
		tooLarge  = "Invalid metadata size: Metadata property key %s "
		maxLength = 255
	)
	switch text := web.PyStr(value); {
	case key == "":
		return web.BadRequest(invalid + "Metadata key:  has 0 characters, less than 1.")
	case value[0] != '"':
		return web.BadRequest(invalid+"Value for metadata key: %s is not a string or unicode", web.Cut(key))
	case utf8.RuneCountInString(key) > maxLength:
		return web.NewFault(http.StatusRequestEntityTooLarge, tooLarge+"greater than 255 characters.", web.Cut(key))
	case utf8.RuneCountInString(text) > maxLength:
		return web.NewFault(http.StatusRequestEntityTooLarge, tooLarge+"value greater than 255 characters.", key)
	}
	return nil
}

// Edit commits a change of a record and returns the result.
func Edit(x *kit.Exchange, find Finder, edit fsm.Edit) (Subject, error) {
	subject, err := find(x)
	if err != nil {
		return subject, err
	}
	if err := x.Commit(subject.ID, subject.Edit(edit)); err != nil {
		if _, ok := web.RefusedFor(err, fsm.ErrNotFound); ok && edit.Drop != "" {
			return subject, subject.noItem(edit.Drop)
		}
		return subject, fmt.Errorf("edit %s: %w", subject.ID, err)
	}
	return find(x)
}

// ShowItem answers GET metadata/{key}.
func (find Finder) ShowItem(x *kit.Exchange) error {
	subject, err := find(x)
	if err != nil {
		return err
	}
	key := x.Param("key")
	kv, ok := subject.item(key)
	if !ok {
		return subject.noItem(key)
	}
	return x.JSON(http.StatusOK, map[string]any{"meta": map[string]string{kv.Key: kv.Value}})
}

// SetItem answers PUT metadata/{key}.
func (find Finder) SetItem(x *kit.Exchange) error {
	pairs, err := requestedPairs(x, "metadata_item", "meta")
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(pairs, func(kv fsm.KeyValue) bool { return kv.Key == x.Param("key") }) {
		return web.BadRequest("Request body and URI mismatch")
	}
	if len(pairs) > 1 {
		return web.BadRequest("Request body contains too many items")
	}
	if _, err := Edit(x, find, fsm.Edit{Metadata: pairs}); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"meta": kit.Metadata(pairs)})
}

// DropItem answers DELETE metadata/{key}.
func (find Finder) DropItem(x *kit.Exchange) error {
	if _, err := Edit(x, find, fsm.Edit{Drop: x.Param("key")}); err != nil {
		return err
	}
	x.Empty(http.StatusOK, web.TypeHTML)
	return nil
}

// EditAsked returns the change that a body requests.
func EditAsked(asked web.Object) (fsm.Edit, error) {
	var e fsm.Edit

	// A field that the body omits stays nil, and so unchanged. Older clients prefix the names with "display_".
	texts := map[string]*string{}
	for _, field := range []string{"name", "description"} {
		_, given := asked[field]
		if _, older := asked["display_"+field]; !given && !older {
			continue
		}
		text, err := kit.ShortText(asked, field)
		if err != nil {
			return e, err
		}
		texts[field] = &text
	}
	e.Name = texts["name"]
	e.Description = texts["description"]

	// Metadata in the body replace all present pairs.
	if !asked.Has("metadata") {
		return e, nil
	}
	e.Replace = true
	var err error
	e.Metadata, err = kit.PairsOf(asked, "metadata")
	return e, err
}

func mustQuote(text string) []byte {
	quoted, _ := json.Marshal(text) // a string always encodes
	return quoted
}

// pythonJSON formats metadata as Python's json module does, with spaces after
// separators.
func pythonJSON(pairs []fsm.KeyValue) string {
	items := make([]string, len(pairs))
	for i, kv := range pairs {
		items[i] = string(mustQuote(kv.Key)) + ": " + string(mustQuote(kv.Value))
	}
	return "{" + strings.Join(items, ", ") + "}"
}
