// Package catalog lets a backup store describe itself. It keeps small JSON documents beside the backups,
// under names that Cinder ignores: one marker that identifies the store, and one entry for each backup.
package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The formats of documents. A reader ignores unknown fields, and refuses an unknown version.
const (
	firstVersion = 1
	// orderedVersion is that of an entry with a log position or an owner. A reader that ignored those would
	// choose backups and their projects by timestamps.
	orderedVersion = 2
)

const (
	markerName  = "store.json"
	entryPrefix = "backup_"
	entrySuffix = ".json"
)

// Documents is the place where a store keeps its catalog. Its errors are those of [objects.Container].
type Documents interface {
	Read(ctx context.Context, name string) ([]byte, error)
	Write(ctx context.Context, name string, content []byte) error
	Remove(ctx context.Context, name string) error
	List(ctx context.Context) (names []string, err error)
}

// Catalog implements [worker.StoreCatalog].
type Catalog struct{ documents Documents }

// New returns the catalog in some documents.
func New(documents Documents) *Catalog { return &Catalog{documents} }

type markerDocument struct {
	Version    int    `json:"version"`
	Deployment string `json:"deployment"`
	Origin     uint32 `json:"origin"`
	Store      string `json:"store"`
}

// ReadMarker implements [worker.StoreCatalog].
func (c *Catalog) ReadMarker(ctx context.Context) (fsm.StoreMarker, error) {
	content, err := c.documents.Read(ctx, markerName)
	if errors.Is(err, objects.ErrMissing) {
		return fsm.StoreMarker{}, nil
	}
	if err != nil {
		return fsm.StoreMarker{}, err
	}
	var marker markerDocument
	if err := decodeDocument(markerName, content, &marker); err != nil {
		// An unreadable marker must not pass for a missing one, or this deployment would claim the store.
		return fsm.StoreMarker{}, objects.Unavailable(err)
	}
	return fsm.StoreMarker{Deployment: marker.Deployment, Origin: marker.Origin, Store: marker.Store}, nil
}

// WriteMarker implements [worker.StoreCatalog].
func (c *Catalog) WriteMarker(ctx context.Context, m fsm.StoreMarker) error {
	marker := markerDocument{Version: firstVersion, Deployment: m.Deployment, Origin: m.Origin, Store: m.Store}
	return c.writeDocument(ctx, markerName, marker)
}

// ListEntries implements [worker.StoreCatalog].
func (c *Catalog) ListEntries(ctx context.Context) ([]string, error) {
	names, err := c.documents.List(ctx)
	if err != nil && !errors.Is(err, objects.ErrMissing) {
		return nil, fmt.Errorf("list the catalog: %w", err)
	}
	var ids []string
	for _, name := range names {
		id := strings.TrimSuffix(strings.TrimPrefix(name, entryPrefix), entrySuffix)
		if name == entryName(id) && record.CheckID(id) == nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// ReadEntry implements [worker.StoreCatalog].
func (c *Catalog) ReadEntry(ctx context.Context, id string) (fsm.CatalogEntry, error) {
	if err := record.CheckID(id); err != nil {
		return fsm.CatalogEntry{}, err
	}
	name := entryName(id)
	content, err := c.documents.Read(ctx, name)
	if err != nil {
		return fsm.CatalogEntry{}, fmt.Errorf("read %s in the catalog: %w", name, err)
	}
	var document entryDocument
	if err := decodeDocument(name, content, &document); err != nil {
		return fsm.CatalogEntry{}, err
	}
	if document.ID != id {
		return fsm.CatalogEntry{}, fmt.Errorf("%s in the catalog describes another backup, %.64q", name, document.ID)
	}
	return document.toEntry(), nil
}

// WriteEntry implements [worker.StoreCatalog].
func (c *Catalog) WriteEntry(ctx context.Context, entry fsm.CatalogEntry) error {
	if err := record.CheckID(entry.Backup.ID); err != nil {
		return err
	}
	return c.writeDocument(ctx, entryName(entry.Backup.ID), newEntryDocument(&entry))
}

// RemoveEntry implements [worker.StoreCatalog].
func (c *Catalog) RemoveEntry(ctx context.Context, id string) error {
	if record.CheckID(id) != nil {
		return nil //nolint:nilerr // an id that is not allowed has no entry
	}
	err := c.documents.Remove(ctx, entryName(id))
	if err != nil && !errors.Is(err, objects.ErrMissing) {
		return fmt.Errorf("remove %s from the catalog: %w", entryName(id), err)
	}
	return nil
}

func entryName(id string) string { return entryPrefix + id + entrySuffix }

func (c *Catalog) writeDocument(ctx context.Context, name string, document any) error {
	content, err := json.MarshalIndent(document, "", "  ")
	if err == nil {
		err = c.documents.Write(ctx, name, append(content, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write %s to the catalog: %w", name, err)
	}
	return nil
}

// decodeDocument checks the version first, because another version may give the other fields new types.
func decodeDocument(name string, content []byte, into any) error {
	var header struct {
		Version int `json:"version"`
	}
	err := json.Unmarshal(content, &header)
	if err == nil && (header.Version < firstVersion || header.Version > orderedVersion) {
		return fmt.Errorf("%s in the catalog has version %d, and this release reads versions %d to %d",
			name, header.Version, firstVersion, orderedVersion)
	}
	if err := json.Unmarshal(content, into); err != nil {
		return fmt.Errorf("%s in the catalog is damaged: %.200s", name, err.Error())
	}
	return nil
}
