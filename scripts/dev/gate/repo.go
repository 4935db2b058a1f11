package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// repo is the root of a git checkout.
type repo string

func (r repo) path(name string) string { return filepath.Join(string(r), name) }

func (r repo) git(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", args...)
	var complaint strings.Builder
	cmd.Dir, cmd.Stderr = string(r), &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(complaint.String()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// cleanHead returns the checked out commit, or an error if the work tree differs from it.
func (r repo) cleanHead(ctx context.Context) (string, error) {
	changed, err := r.git(ctx, "status", "--porcelain", "--untracked-files=all")
	if err != nil {
		return "", err
	}
	if first, _, _ := strings.Cut(changed, "\n"); first != "" { // two letters and a space precede the path
		return "", fmt.Errorf("make check-all vouches for a commit, but %s is not committed: commit or stash it", first[3:])
	}
	return r.git(ctx, "rev-parse", "HEAD")
}

// checkedCommit returns the commit that a step checks now, or [uncommitted].
func (r repo) checkedCommit(ctx context.Context) string {
	head, err := r.cleanHead(ctx)
	if err != nil {
		return uncommitted
	}
	return head
}
