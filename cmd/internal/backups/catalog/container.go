package catalog

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
)

// maxDocument bounds a document, in bytes. An entry with the greatest metadata is smaller.
const maxDocument = 4 << 20

// InContainer returns the documents that are the objects with a prefix.
func InContainer(container objects.Container, prefix string) Documents {
	return containerDocuments{container, prefix}
}

type containerDocuments struct {
	container objects.Container
	prefix    string
}

// Read implements [Documents]. A document that is too long is cut, and so fails to decode.
func (d containerDocuments) Read(ctx context.Context, name string) ([]byte, error) {
	body, err := d.container.Open(ctx, d.prefix+name, 0)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, maxDocument))
}

// Write implements [Documents].
func (d containerDocuments) Write(ctx context.Context, name string, content []byte) error {
	if err := d.container.Create(ctx); err != nil {
		return err
	}
	return d.container.Put(ctx, d.prefix+name, content)
}

// Remove implements [Documents].
func (d containerDocuments) Remove(ctx context.Context, name string) error {
	return d.container.Remove(ctx, d.prefix+name)
}

// List implements [Documents].
func (d containerDocuments) List(ctx context.Context) (names []string, err error) {
	err = d.container.List(ctx, d.prefix, func(name string) error {
		if len(names) == objects.MaxCatalogDocuments {
			return fmt.Errorf("there are more than %d documents", objects.MaxCatalogDocuments)
		}
		names = append(names, strings.TrimPrefix(name, d.prefix))
		return nil
	})
	return names, err
}
