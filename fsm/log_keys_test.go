package fsm_test

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// CBOR silently omits two fields of one struct that have the same key. A snapshot, a log
// entry or a message would lose both.
func TestNoTwoFieldsShareAKey(t *testing.T) {
	t.Parallel()
	seen := 0
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil || !bytes.Contains(text, []byte(`cbor:"`)) {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if s, ok := n.(*ast.StructType); ok {
				seen += checkKeys(t, path, s)
			}
			return true
		})
		return nil
	})
	if err != nil || seen < 100 {
		t.Errorf("%d keys seen: %v", seen, err)
	}
}

// checkKeys returns how many fields of a struct have a key, and fails if two of them
// share one.
func checkKeys(t *testing.T, path string, s *ast.StructType) (n int) {
	t.Helper()
	names := map[string]string{}
	for _, f := range s.Fields.List {
		if f.Tag == nil || len(f.Names) == 0 {
			continue
		}
		tag, err := strconv.Unquote(f.Tag.Value)
		if err != nil {
			t.Fatal(err)
		}
		key, _, _ := strings.Cut(reflect.StructTag(tag).Get("cbor"), ",")
		if key == "" || key == "-" {
			continue
		}
		n++
		if other := names[key]; other != "" {
			t.Errorf("%s: %s and %s share key %s", path, other, f.Names[0].Name, key)
		}
		names[key] = f.Names[0].Name
	}
	return n
}
