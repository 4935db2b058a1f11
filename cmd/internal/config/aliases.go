package config

import (
	"errors"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// keyAliases maps top-level keys to a second name.
type keyAliases map[string]string

// aliases returns the second names of two keys. The manual of 0.6.0 shows them, so existing files have them.
// Lockstep writes only the keys themselves.
func aliases() keyAliases { return keyAliases{"hooks": "steps", "state_backups": "snapshots"} }

// resolveAliases replaces each alias in a file by its key, and returns those that the file has used.
func resolveAliases(path string, root ast.Node) (used keyAliases, _ error) {
	mapping, ok := root.(*ast.MappingNode)
	if !ok {
		return nil, nil //nolint:nilnil // the decoder reports that
	}

	used = keyAliases{}
	for _, pair := range mapping.Values {
		name, isText := pair.Key.(*ast.StringNode)
		for key, alias := range aliases() {
			if !isText || name.Value != alias {
				continue
			}

			if nodeAt(root, key) != nil {
				return nil, newError(path, alias+" and "+key+" are the same key: merge them into one", name.Token)
			}
			name.Value = key
			name.Token.Value = key
			used[key] = alias
		}
	}
	return used, nil
}

// nameIn makes the errors of a file use the file's own names.
func (used keyAliases) nameIn(err error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, part := range joined.Unwrap() {
			used.nameIn(part)
		}
		return
	}
	mistake, ok := errors.AsType[*Error](err)
	if !ok {
		return
	}
	for key, alias := range used {
		if rest, found := strings.CutPrefix(mistake.Message, key); found {
			mistake.Message = alias + rest
		}
	}
}
