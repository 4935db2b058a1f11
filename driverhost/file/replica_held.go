package file

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// heldDir has the former volumes without data of their own that a process still has open for
// writing. As replicas, they could change at any time.
const heldDir = "held"

// heldAs returns the start of the name of a held file. The digest of its content follows.
func heldAs(name string, state fileState) string {
	return fmt.Sprintf("%s.%d.%d.", name, state.Inode, state.ModTime)
}

// hold moves a file from its place to held/. The caller holds the site's lock.
func (s *site) hold(e examined) error {
	return s.moveVital(s.place(e.name), s.file(heldDir, heldAs(e.name, e.state)+e.content.digest()))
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

func (p *pair) review(ctx context.Context, file string) error {
	name, path := originalOf(file), p.dst.file(heldDir, file)
	open := hasWriter(path)
	state, _, err := look(path)
	digest, same := strings.CutPrefix(file, heldAs(name, state))
	if err != nil || same && (open || p.hurried) {
		return err
	}

	// The inode and the time are unchanged, but only the content proves that nothing was written.
	if same {
		content, err := readBlocks(ctx, path, p.blockSize)
		if err != nil {
			return err
		}
		same = content.digest() == digest
	}

	return p.change(ctx, func() error {
		if same { //mutant:held-writes-deleted
			return remove(path)
		}
		return p.dst.moveAside(name, path)
	})
}
