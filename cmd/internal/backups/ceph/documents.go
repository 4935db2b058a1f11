package ceph

import (
	"context"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// Documents implements [catalog.Documents] with the omap of one object in the store's pool.
type Documents struct{ store *Store }

// Documents returns the place of the store's catalog.
func (s *Store) Documents() Documents { return Documents{s} }

// Read implements [catalog.Documents].
func (d Documents) Read(ctx context.Context, name string) ([]byte, error) {
	content, err := d.runCall(ctx, Call{Verb: ReadDocument, Document: name})
	if err == nil && len(content) == 0 {
		return nil, objects.ErrMissing
	}
	return content, err
}

// Write implements [catalog.Documents].
func (d Documents) Write(ctx context.Context, name string, content []byte) error {
	_, err := d.runCall(ctx, Call{Verb: WriteDocument, Document: name, Content: content})
	return err
}

// Remove implements [catalog.Documents].
func (d Documents) Remove(ctx context.Context, name string) error {
	_, err := d.runCall(ctx, Call{Verb: RemoveDocument, Document: name})
	return err
}

// List implements [catalog.Documents].
func (d Documents) List(ctx context.Context) ([]string, error) {
	lines, err := d.runCall(ctx, Call{Verb: ListDocuments})
	return strings.Fields(string(lines)), err
}

func (d Documents) runCall(ctx context.Context, call Call) ([]byte, error) {
	return d.store.runProgram(ctx, call, nil, backupstore.Progress{})
}
