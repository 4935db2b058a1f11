package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// baseFile names the commit at which all suites last passed.
const baseFile = ".ci/base"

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

// base returns the commit in baseFile. If that is no ancestor of HEAD, as after a rebase, some
// clones lack it. Then base returns the empty tree, since which every file has changed.
func (r repo) base(ctx context.Context) (string, error) {
	text, err := os.ReadFile(r.path(baseFile))
	if err != nil {
		return "", err
	}
	base := strings.TrimSpace(string(text))
	// A name such as HEAD would move with the commits, and no suite would ever be due.
	if len(base) != 40 || strings.Trim(base, "0123456789abcdef") != "" {
		return "", fmt.Errorf("%s holds %.50q, not the full hash of a commit: restore it with git checkout", baseFile, base)
	}
	if _, err := r.git(ctx, "merge-base", "--is-ancestor", base, "HEAD"); err == nil {
		return base, nil
	}
	return r.git(ctx, "hash-object", "-t", "tree", os.DevNull)
}

func (r repo) setBase(commit string) error {
	return os.WriteFile(r.path(baseFile), []byte(commit+"\n"), 0o600)
}

// has reports whether the repository has a commit.
func (r repo) has(ctx context.Context, commit string) bool {
	_, err := r.git(ctx, "cat-file", "-e", "--end-of-options", commit+"^{commit}")
	return err == nil
}

// changed returns the paths that differ between a commit and the work tree. A file that has
// moved counts at both places.
func (r repo) changed(ctx context.Context, since string) ([]string, error) {
	tracked, err := r.git(ctx, "diff", "--name-only", "--no-renames", "-z", since, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := r.git(ctx, "ls-files", "--others", "--exclude-standard", "-z")
	return strings.FieldsFunc(tracked+untracked, func(c rune) bool { return c == 0 }), err
}

// cleanHead returns the checked out commit, or an error if the work tree differs from it.
func (r repo) cleanHead(ctx context.Context) (string, error) {
	changed, err := r.changed(ctx, "HEAD")
	if err != nil {
		return "", err
	}
	if len(changed) > 0 {
		return "", errors.New("make check-all vouches for a commit, but " + changed[0] + " is not committed: commit or stash it")
	}
	return r.git(ctx, "rev-parse", "HEAD")
}
