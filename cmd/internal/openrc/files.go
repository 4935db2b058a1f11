package openrc

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"go.yaml.in/yaml/v3"
)

// maxFile is the largest file that is read, in bytes. The parser allows 10,000 levels of
// nesting.
const maxFile = 1 << 20

// document is a clouds.yaml, a secure.yaml or a clouds-public.yaml.
type document struct {
	Clouds   map[string]yaml.Node `yaml:"clouds"`
	Profiles map[string]yaml.Node `yaml:"public-clouds"`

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
		content, err := read(path)
		switch {
		case err == nil:
			return parse(path, content)
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.ENOTDIR):
			return document{}, err
		}
	}
	return document{}, nil
}

func read(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it was only read
	content, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if len(content) > maxFile {
		return nil, fmt.Errorf("%s: larger than %d bytes", path, maxFile)
	}
	return content, err
}

func parse(path string, content []byte) (document, error) {
	d := document{path: path}
	documents := yaml.NewDecoder(bytes.NewReader(content))
	err := documents.Decode(&d)
	for err == nil {
		var next yaml.Node
		if err = documents.Decode(&next); err == nil && next.Content[0].ShortTag() != "!!null" {
			return d, fmt.Errorf("%s:%d: a second document begins; only one is allowed", path, next.Line)
		}
	}
	if !errors.Is(err, io.EOF) {
		return d, invalid(path, err)
	}
	return d, nil
}

// invalid keeps only the line and the kind of a parser's error, whose text may quote a
// password.
func invalid(path string, err error) error {
	if line := regexp.MustCompile(`^yaml: (?:unmarshal errors:\s+)?line (\d+):`).FindStringSubmatch(err.Error()); line != nil {
		path += ":" + line[1]
	}
	for _, known := range [][2]string{
		{"already defined", "a key occurs twice"},
		{"cannot unmarshal", "a value is of the wrong kind: clouds, each cloud and auth hold keys, and regions is a list"},
		{"unknown anchor", "a value begins with * and names no anchor: put it in quotes"},
		{"max depth", "it is nested too deeply"},
		{"UTF-", "it is not in UTF-8"},
	} {
		if strings.Contains(err.Error(), known[0]) {
			return fmt.Errorf("%s: %s", path, known[1])
		}
	}
	return fmt.Errorf("%s: not valid YAML: indent with spaces, and put values with special characters in quotes", path)
}
