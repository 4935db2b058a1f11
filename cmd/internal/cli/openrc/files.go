package openrc

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
)

// document is a clouds.yaml, a secure.yaml or a clouds-public.yaml.
type document struct {
	clouds, profiles map[string]ast.Node

	path string // empty if no file was found
}

// directories returns where openstack looks for its files, in order.
func directories(getenv func(string) string) []string {
	bases := []string{getenv("XDG_CONFIG_HOME")}
	if home := getenv("HOME"); home != "" {
		bases = append(bases, filepath.Join(home, ".config"))
	}
	dirs := []string{"."}
	for _, base := range slices.Concat(bases, filepath.SplitList(cmp.Or(getenv("XDG_CONFIG_DIRS"), "/etc/xdg")), []string{"/etc"}) {
		if base != "" {
			dirs = append(dirs, filepath.Join(base, "openstack"))
		}
	}
	return slices.Compact(dirs)
}

// firstFile reads the file that the user has named, or else the first one with a stem in the
// directories. Like openstack, it passes over files that the user may not read.
func firstFile(dirs []string, stem, named string) (document, error) {
	paths := []string{named}
	for _, dir := range dirs {
		for _, suffix := range []string{".yaml", ".yml", ".json"} {
			paths = append(paths, filepath.Join(dir, stem+suffix))
		}
	}
	for _, path := range paths {
		content, err := userfile.Read(path, userfile.MaxText)
		switch {
		case err == nil:
			return parse(path, content)
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.ENOTDIR):
			return document{}, err
		}
	}
	return document{}, nil
}

func parse(path string, content []byte) (document, error) {
	root, err := yamlfile.Parse(content)
	if err != nil {
		return document{}, invalid(path, err)
	}
	keys, errRoot := keysOf(root)
	clouds, errClouds := keysOf(keys["clouds"])
	profiles, errProfiles := keysOf(keys["public-clouds"])
	if err := cmp.Or(errRoot, errClouds, errProfiles); err != nil {
		return document{}, invalid(path, err)
	}
	return document{clouds: clouds, profiles: profiles, path: path}, nil
}

func absent(node ast.Node) bool { return node == nil || node.Type() == ast.NullType }

// keysOf returns the values of a mapping by their keys. It takes an absent mapping as empty.
func keysOf(node ast.Node) (map[string]ast.Node, error) {
	keys := map[string]ast.Node{}
	if absent(node) {
		return keys, nil
	}
	mapping, ok := node.(*ast.MappingNode)
	if !ok {
		return nil, wrongKind(node)
	}
	for _, pair := range mapping.Values {
		keys[pair.Key.GetToken().Value] = pair.Value
	}
	return keys, nil
}

// typed returns a plain value as it was typed, so that the password 0123 stays one.
func typed(node ast.Node) (text string, ok bool) {
	if _, plain := node.(ast.ScalarNode); !plain || absent(node) {
		return "", false
	}
	return node.GetToken().Value, true
}

func wrongKind(node ast.Node) error {
	return &yamlfile.Error{
		Line:    node.GetToken().Position.Line,
		Message: "a value is of the wrong kind: clouds, each cloud and auth hold keys, and regions is a list",
	}
}

// invalid adds the place to an error. Of the library's errors it keeps only the line and the
// kind, since their text may quote a password.
func invalid(path string, err error) error {
	if mistake, ok := errors.AsType[*yamlfile.Error](err); ok {
		return fmt.Errorf("%s:%d: %w", path, max(mistake.Line, 1), mistake)
	}
	message := "not valid YAML: indent with spaces, and put values with special characters in quotes"
	if located, ok := errors.AsType[yaml.Error](err); ok {
		if at := located.GetToken(); at != nil && at.Position != nil {
			path = fmt.Sprintf("%s:%d", path, at.Position.Line)
		}
		if strings.Contains(located.GetMessage(), "already defined") {
			message = "a key occurs twice"
		}
	}
	return fmt.Errorf("%s: %s", path, message)
}
