package main

import (
	"bytes"
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"
)

// exemptCommit is the last release that added packed statements. Its lines may stay until they change.
const exemptCommit = "28694eb5"

// lineSet holds lines of Go in the form that essence returns.
type lineSet map[string]bool

// qualifier matches the package in a name such as fsm.State.
var qualifier = regexp.MustCompile(`\b[a-z][a-z0-9]+\.([A-Z])`)

// essence returns a line without what changes when code moves to another package: indentation,
// alignment, the packages of names, and the case that exports a name.
func essence(line string) string {
	return strings.ToLower(qualifier.ReplaceAllString(oneLine(line), "$1"))
}

// goLinesOf returns all lines of Go in a commit. A line that has only moved is among them, whatever its file.
func goLinesOf(commit string) (lineSet, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	// The empty pattern matches every line. The flags overrule a user's settings, which could add a prefix.
	git := exec.CommandContext(ctx, "git", "grep", "-h", "--no-line-number", "--no-column", "--no-color",
		"-e", "", commit, "--", ":/*.go")
	var complaint bytes.Buffer
	git.Stderr = &complaint
	output, err := git.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot read commit %s: %w\n%sget the whole history with 'git fetch --unshallow'",
			commit, err, complaint.String())
	}
	lines := lineSet{}
	for line := range strings.Lines(string(output)) {
		lines[essence(line)] = true
	}
	return lines, nil
}

// packedStatements returns the places where a Go file does several things at once, except in exempt lines.
func packedStatements(path string, content []byte, exempt lineSet) (findings []finding, err error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, content, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	lines := strings.Split(string(content), "\n")
	lineOf := func(pos token.Pos) int { return files.PositionFor(pos, false).Line }
	report := func(pos token.Pos, problem string) {
		f := finding{path, lineOf(pos), problem}
		if !exempt[essence(lines[f.line-1])] && !slices.Contains(findings, f) {
			findings = append(findings, f)
		}
	}

	// Only whole statements count as parallel assignments. A header has room for just one, as in `if got, want := ...`.
	checkStatements := func(list []ast.Stmt) {
		for i, statement := range list {
			if isParallelAssignment(statement) {
				report(statement.Pos(), "several assignments in one statement: write one on each line")
			}
			if i > 0 && lineOf(list[i-1].End()) == lineOf(statement.Pos()) {
				report(statement.Pos(), "several statements on one line: write one on each line")
			}
		}
	}
	checkHeader := func(init ast.Stmt) {
		if changesState(init) {
			report(init.Pos(), "a change inside the header of an if or a switch: move it to the line before")
		}
	}

	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.BlockStmt:
			checkStatements(n.List)
		case *ast.CaseClause:
			checkStatements(n.Body)
		case *ast.CommClause:
			checkStatements(n.Body)
		case *ast.IfStmt:
			checkHeader(n.Init)
		case *ast.SwitchStmt:
			checkHeader(n.Init)
		case *ast.BinaryExpr:
			for _, pos := range bareAndsWithinOr(n) {
				report(pos, "&& within ||: name the condition, or add parentheses")
			}
		}
	}
	return findings, nil
}

// bareAndsWithinOr returns the position of the && in `a || b && c`.
func bareAndsWithinOr(or *ast.BinaryExpr) (positions []token.Pos) {
	if or.Op != token.LOR {
		return nil
	}
	for _, operand := range []ast.Expr{or.X, or.Y} {
		if and, ok := operand.(*ast.BinaryExpr); ok && and.Op == token.LAND {
			positions = append(positions, and.OpPos)
		}
	}
	return positions
}

// isParallelAssignment matches `a, b = x, y`, but neither a swap nor the results of one call.
func isParallelAssignment(statement ast.Stmt) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	if !ok || len(assignment.Rhs) < 2 {
		return false
	}
	isSwap := slices.Equal(sortedTexts(assignment.Lhs), sortedTexts(assignment.Rhs))
	return !isSwap
}

func sortedTexts(expressions []ast.Expr) (texts []string) {
	for _, e := range expressions {
		texts = append(texts, types.ExprString(e))
	}
	slices.Sort(texts)
	return texts
}

// changesState matches `n++`, `n += 2` and `v.Field = x`. It allows declarations, and the results of a call
// that may fail, as in `err = f()` and `v.Field, err = f()`.
func changesState(statement ast.Stmt) bool {
	switch s := statement.(type) {
	case *ast.IncDecStmt:
		return true
	case *ast.AssignStmt:
		if s.Tok != token.ASSIGN {
			return s.Tok != token.DEFINE
		}
		_, endsWithVariable := s.Lhs[len(s.Lhs)-1].(*ast.Ident)
		return !endsWithVariable || len(s.Rhs) > 1
	}
	return false
}
