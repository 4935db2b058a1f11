package cli

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// Users type what messages, pages and alerts advise. Each such command must exist.
//
//race:skip It only computes, on one goroutine.
func TestEveryAdvisedCommandParses(t *testing.T) {
	t.Parallel()
	// These are names of formats and ids, prose, and the end of a message of an earlier release.
	notAdvice := []string{"backup", "snapshot", "service X", "site failover %q %d", "of the nodes", "run show "}
	root := Commands()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for folder, atLeast := range map[string]int{
		"api": 100, "cmd": 200, "fsm": 40, "raftnode": 1, "scripts/monitoring": 10,
	} {
		found := 0
		for _, path := range productFiles(t, filepath.Join("../../..", folder)) {
			for _, text := range textsOf(t, path) {
				for _, line := range commandsIn(text) {
					found++
					if err := checkAdvised(root, line); err != nil && !slices.Contains(notAdvice, line) {
						t.Errorf("%s: lockstep %s: %v", path, line, err)
					}
				}
			}
		}
		if found < atLeast {
			t.Errorf("only %d commands found in %s: does the pattern still match?", found, folder)
		}
	}
}

// The Raft log keeps the texts of drivers, stores and the worker longer than a command keeps its name.
//
//race:skip It only computes, on one goroutine.
func TestDriversAndStoresNameNoCommand(t *testing.T) {
	t.Parallel()
	// These are the names of locks, and a docstring.
	allowed := []string{"survey", "volume X", "initiator X", "returned snapshots", "size {message.id}", "driver verify"}
	for _, folder := range []string{"driverhost", "cmd/internal/backups", "cmd/lockstep-driver-rbd"} {
		for _, path := range productFiles(t, filepath.Join("../../..", folder)) {
			for _, line := range commandsIn(strings.Join(textsOf(t, path), "\n")) {
				if !slices.Contains(allowed, line) {
					t.Errorf("%s names lockstep %s: return a code, and let advice or explain add the command", path, line)
				}
			}
		}
	}
}

func TestWrongAdviceIsNoticed(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"type: lockstep statuss", "see 'lockstep history runs shw X'", "run `lockstep failover X --waitt`", "lockstep promise set X",
		"<code>lockstep failover X --servers</code>", "see \"lockstep instances\nfollow\"", "lockstep status, or lockstep thaw X",
	} {
		if !slices.ContainsFunc(commandsIn(text), func(line string) bool { return checkAdvised(Commands(), line) != nil }) {
			t.Errorf("%q passes", text)
		}
	}
}

// productFiles returns the files below a folder whose text reaches users.
func productFiles(t *testing.T, folder string) (paths []string) {
	t.Helper()
	extensions := []string{".go", ".html", ".js", ".json", ".py", ".yaml"}
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata":
			return filepath.SkipDir
		case !strings.Contains(entry.Name(), "_test.") && slices.Contains(extensions, filepath.Ext(path)):
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// textsOf returns the strings of a Go file, or the lines of another file.
func textsOf(t *testing.T, path string) (texts []string) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if filepath.Ext(path) == ".py" { // join a string that continues on the next line
		content = regexp.MustCompile(`["']\s*\n\s*f?["']`).ReplaceAll(content, nil)
	}
	lines := slices.DeleteFunc(strings.Split(string(content), "\n"), func(line string) bool { return !strings.Contains(line, "lockstep ") })
	if filepath.Ext(path) != ".go" || len(lines) == 0 {
		return lines
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, content, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node.(type) {
		case *ast.BasicLit, *ast.BinaryExpr:
			if text := concatenation(node); strings.Contains(text, "lockstep ") {
				texts = append(texts, text)
				return false
			}
		}
		return true
	})
	return texts
}

// concatenation returns the text of a sum of strings, with X for each part that is no literal.
func concatenation(node ast.Node) string {
	if sum, ok := node.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return concatenation(sum.X) + concatenation(sum.Y)
	}
	if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value) // the parser has accepted it
		return text
	}
	return "X"
}

// commandsIn returns what follows each "lockstep" in a text, up to a quote or punctuation. A command in
// quotes may span lines.
func commandsIn(text string) (lines []string) {
	quoted := regexp.MustCompile("['\"`]lockstep[^'\"`]*")
	text = quoted.ReplaceAllStringFunc(text, func(command string) string { return strings.ReplaceAll(command, "\n", " ") })
	end := regexp.MustCompile("['\"`<;|()\n]|[.,:]( |$)|  |lockstep ")
	for _, start := range regexp.MustCompile(`(?:^|[^\w./-])lockstep [a-z]`).FindAllStringIndex(text, -1) {
		lines = append(lines, end.Split(text[start[1]-1:], 2)[0])
	}
	return lines
}

// checkAdvised checks the names of a command and of its flags. Other words may be arguments or prose.
func checkAdvised(root *cobra.Command, line string) error {
	cmd := root
	words := strings.Fields(line)
	for len(words) > 0 && cmd.HasSubCommands() && regexp.MustCompile(`^[a-z][a-z-]*$`).MatchString(words[0]) {
		i := slices.IndexFunc(cmd.Commands(), func(child *cobra.Command) bool { return child.Name() == words[0] })
		if i < 0 {
			return fmt.Errorf("%s has no command %s", cmd.CommandPath(), words[0])
		}
		cmd = cmd.Commands()[i]
		words = words[1:]
	}
	if isHidden(cmd) {
		return errors.New("the help does not list this command")
	}

	cmd.InitDefaultHelpFlag()
	for _, match := range regexp.MustCompile(` --([a-z][a-z-]*)`).FindAllStringSubmatch(line, -1) {
		if cmd.Flag(match[1]) == nil {
			return fmt.Errorf("--%s is no flag of it", match[1])
		}
	}
	return nil
}

// isHidden reports whether the help leaves out a command, or one of its parents.
func isHidden(cmd *cobra.Command) bool {
	return cmd != nil && (cmd.Hidden || isHidden(cmd.Parent()))
}
