package auth

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/lockstep-storage/lockstep/api/auth/internal/rule"
	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
)

// Limits of all policy files together. docs/reference/policy.md states them.
const (
	maxPolicyFiles = 256
	maxEntries     = 4096
)

// form is the syntax of a rule in a file.
type form int

const (
	formText  form = iota // "role:admin or role:x"
	formLists             // [["role:admin"], ["role:x"]]
	formRoles             // [admin, operator]
	formEmpty             // [] or no value: everybody in oslo.policy, and no caller as a list of roles
)

// entry is one rule in a file.
type entry struct {
	name, file string
	line       int
	order      int // among the entries of all files

	form  form
	text  string     // as it is shown; with formText, the rule
	lists [][]string // with formLists
	roles []string   // with formRoles

	wasEmpty bool   // the file has formEmpty, and its other rules have decided the meaning
	mistake  string // why that was not possible
}

// place returns the file and the line, or "" for nil.
func (e *entry) place() string {
	if e == nil {
		return ""
	}
	return fmt.Sprintf("%s:%d", e.file, e.line)
}

// parse returns the rule of the entry.
func (e *entry) parse() (*rule.Rule, error) {
	switch {
	case e.mistake != "":
		return nil, errors.New(e.mistake)
	case e.form == formText:
		return rule.Parse(e.text)
	case e.form == formLists:
		return rule.ParseLists(e.lists)
	}
	for _, role := range e.roles {
		if !slices.Contains(Roles(), role) {
			return nil, fmt.Errorf("role %.60q is not known; there are %s", role, strings.Join(Roles(), ", "))
		}
	}
	return rule.Granted(e.roles...), nil
}

// Paths returns the files in the order in which they are read. Like oslo.policy, it skips
// subdirectories and names that begin with a dot.
func (f PolicyFiles) Paths() (paths []string, err error) {
	if f.File != "" {
		paths = append(paths, f.File)
	}
	paths = append(paths, f.More...)

	for _, dir := range f.Dirs {
		found, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, file := range found {
			path := filepath.Join(dir, file.Name())
			if info, err := os.Stat(path); !strings.HasPrefix(file.Name(), ".") && (err != nil || !info.IsDir()) {
				paths = append(paths, path)
			}
		}
		if len(paths) > maxPolicyFiles {
			return nil, fmt.Errorf("%s: there are more than %d files of policies: join some", dir, maxPolicyFiles)
		}
	}
	return paths, nil
}

func (f PolicyFiles) entries(read ReadFile) (all []*entry, err error) {
	paths, err := f.Paths()
	if err != nil {
		return nil, err
	}

	for _, path := range paths {
		content, err := read(path)
		if err != nil {
			return nil, err
		}
		entries, err := parseEntries(path, content)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
		if len(all) > maxEntries {
			return nil, fmt.Errorf("%s: there are more than %d rules: remove some", all[maxEntries].place(), maxEntries)
		}
	}

	for i, e := range all {
		e.order = i
	}
	return all, nil
}

// pair is a key of a file with its value.
type pair struct {
	key   string
	line  int
	value any
}

const msgShape = "must be names of policies with lists of roles, or with rules of oslo.policy"

func parseEntries(path string, content []byte) ([]*entry, error) {
	pairs, err := pairsOf(path, content)
	if err != nil {
		return nil, err
	}
	entries := make([]*entry, len(pairs))
	for i, p := range pairs {
		entries[i] = &entry{name: p.key, file: path, line: p.line}
		if !entries[i].take(p.value) {
			return nil, fmt.Errorf("%s: %.80s: the file %s", entries[i].place(), p.key, msgShape)
		}
	}
	settle(entries)
	return entries, nil
}

// pairsOf returns the keys and values of a file in JSON or YAML.
func pairsOf(path string, content []byte) ([]pair, error) {
	pairs, isJSON := jsonPairs(content)
	if isJSON {
		return pairs, nil
	}

	root, err := yamlfile.ParseRepeating(content)
	if err != nil {
		return nil, yamlfile.Locate(path, err)
	}
	if root.Type() == ast.NullType {
		return nil, nil
	}
	mapping, ok := root.(*ast.MappingNode)
	if !ok {
		return nil, fmt.Errorf("%s:%d: the file %s", path, root.GetToken().Position.Line, msgShape)
	}

	for _, p := range mapping.Values {
		key := p.Key.GetToken()
		pairs = append(pairs, pair{key.Value, key.Position.Line, yamlfile.Value(p.Value)})
	}
	return pairs, nil
}

// jsonPairs reads a JSON object, whose tabs and escapes a parser of YAML may refuse.
func jsonPairs(content []byte) (pairs []pair, ok bool) {
	text, err := userfile.Text(content)
	if err != nil || !json.Valid(text) {
		return nil, false
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	if first, _ := dec.Token(); first != json.Delim('{') {
		return nil, false
	}
	for line, counted := 1, int64(0); dec.More(); {
		key, _ := dec.Token() // the text is valid
		line, counted = line+bytes.Count(text[counted:dec.InputOffset()], []byte("\n")), dec.InputOffset()
		p := pair{key: fmt.Sprint(key), line: line}
		if dec.Decode(&p.value) != nil {
			return nil, false
		}
		pairs = append(pairs, p)
	}
	return pairs, true
}

// take stores a value, and reports whether it has one of the forms.
func (e *entry) take(value any) bool {
	items, isList := value.([]any)
	if text, ok := value.(string); ok {
		e.text = text
		return true
	}

	if len(items) == 0 {
		e.form = formEmpty
		return isList || value == nil
	}

	// Plain words, such as [admin, operator], are Lockstep's roles.
	if words, ok := texts(items); ok && !slices.ContainsFunc(words, isCheck) {
		e.form, e.roles, e.text = formRoles, words, listed(words)
		return true
	}

	// Any other list has oslo.policy's syntax: alternatives, each a list of checks.
	for _, item := range items {
		inner, nested := item.([]any)
		if !nested && item != "" {
			inner = []any{item}
		}
		checks, ok := texts(inner)
		if !ok {
			return false
		}
		e.lists = append(e.lists, checks)
	}

	shown, _ := json.Marshal(e.lists) // texts always encode
	e.form, e.text = formLists, string(shown)
	return true
}

func isCheck(word string) bool { return word == "@" || word == "!" || strings.Contains(word, ":") }

func listed(roles []string) string { return "[" + strings.Join(roles, ", ") + "]" }

func texts(items []any) (words []string, ok bool) {
	words = make([]string, len(items))
	for i, item := range items {
		words[i], ok = item.(string)
		if !ok {
			return nil, false
		}
	}
	return words, true
}

// settle decides by all rules of a file what its empty lists mean, and whether a name may repeat.
func settle(entries []*entry) {
	oslo := slices.ContainsFunc(entries, func(e *entry) bool { return e.form == formText || e.form == formLists })
	ours := slices.ContainsFunc(entries, func(e *entry) bool { return e.form == formRoles || strings.HasPrefix(e.name, ownPrefix) })
	seen := map[string]bool{}
	for _, e := range entries {
		if seen[e.name] && !oslo {
			e.mistake = "the file has this policy twice: remove one"
		}
		seen[e.name] = true
		if e.form != formEmpty {
			continue
		}
		e.form, e.roles, e.text, e.wasEmpty = formRoles, []string{}, "[]", true
		if oslo && ours {
			e.mistake = `an empty list allows everybody in oslo.policy and no caller in Lockstep's format, and the file has both: write "@" for everybody, or "!" for no caller`
		} else if oslo { //mutant:empty-list-opens-a-policy
			e.form, e.text = formText, "@"
		}
	}
}
