package file

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// heldDir is a directory of a former primary. It has the volume files that contain no unreplicated writes, but
// that a process still has open for writing. They cannot serve as replicas, because they could change at any time.
const heldDir = "held"

// heldPrefix returns the start of the name of a held file. The digest of its content follows, so the whole
// name records the file's state when it was moved.
func heldPrefix(name string, state fileState) string {
	return fmt.Sprintf("%s.%d.%d.", name, state.Inode, state.ModTime)
}

// hold moves a volume file to held/. The caller holds the site's lock.
func (s *site) hold(e examined) error {
	heldName := heldPrefix(e.name, e.state) + e.content.digest()
	return s.moveVital(s.place(e.name), s.file(heldDir, heldName))
}

// reviewHeld quarantines the held files that were written to, and deletes those that were closed without a write.
func (p *pair) reviewHeld(ctx context.Context) error {
	files, err := listOptional(p.dst.file(heldDir), isCopy)
	var errs firstErrors
	for _, file := range files {
		errs.add("compare", file, p.review(ctx, file))
	}
	return errors.Join(err, errors.Join(errs...))
}

// review is [pair.reviewHeld] for one file.
func (p *pair) review(ctx context.Context, file string) error {
	name := originalOf(file)
	path := p.dst.file(heldDir, file)
	isOpen := hasWriter(path)
	state, _, err := look(path)
	if err != nil {
		return err
	}

	// The name still has its prefix if the inode and the modification time are unchanged.
	digest, unchanged := strings.CutPrefix(file, heldPrefix(name, state))
	if unchanged {
		if isOpen || p.hurried {
			return nil // a later round decides
		}

		// Only the content proves that nothing was written.
		content, err := readBlocks(ctx, path, p.blockSize)
		if err != nil {
			return err
		}
		unchanged = content.digest() == digest
	}

	return p.change(ctx, func() error {
		if unchanged { //mutant:held-writes-deleted
			return remove(path)
		}
		return p.dst.moveAside(name, path)
	})
}
