//go:build ceph

package images

import (
	"cmp"
	"fmt"
	"syscall"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
)

// documentsPerPage is how many documents one request of a listing asks for.
const documentsPerPage = 500

// readDocument returns nothing for a missing document.
func (j *job) readDocument() ([]byte, error) {
	found, err := j.pool.GetOmapValues(objects.CatalogName, "", j.Document, 1)
	return found[j.Document], catalogError(err)
}

func (j *job) writeDocument() error {
	if err := j.checkRoom(); err != nil {
		return explain(err)
	}
	return explain(j.pool.SetOmap(objects.CatalogName, map[string][]byte{j.Document: j.Content}))
}

func (j *job) removeDocument() error {
	j.ignoreFull()
	return catalogError(j.pool.RmOmapKeys(objects.CatalogName, []string{j.Document}))
}

// listDocuments returns one name on each line.
func (j *job) listDocuments() ([]byte, error) {
	var lines []byte
	last := ""
	for count := 0; count <= objects.MaxCatalogDocuments; {
		page, err := j.pool.GetOmapValues(objects.CatalogName, last, "", documentsPerPage)
		err = cmp.Or(catalogError(err), j.agent.Alive())
		if err != nil || len(page) == 0 {
			return lines, err
		}
		for name := range page {
			lines = fmt.Appendln(lines, name)
			last = max(last, name)
		}
		count += len(page)
	}
	return nil, fmt.Errorf("there are more than %d documents", objects.MaxCatalogDocuments)
}

// catalogError treats a pool without the catalog's object as an empty catalog.
func catalogError(err error) error {
	if is(err, syscall.ENOENT) {
		return nil
	}
	return explain(err)
}
