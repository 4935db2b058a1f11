package explain

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// source returns the declarations of the state machine.
func source(t *testing.T) (all []ast.Decl) {
	t.Helper()
	files, err := filepath.Glob("../*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, parsed.Decls...)
	}
	return all
}

// reasons returns the reasons that the state machine declares, by the name of the
// constant.
func reasons(t *testing.T, decls []ast.Decl) map[string]fsm.Reason {
	t.Helper()
	all := map[string]fsm.Reason{}
	for _, d := range decls {
		ast.Inspect(d, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok {
				return true
			}
			if kind, ok := spec.Type.(*ast.Ident); ok && kind.Name == "Reason" {
				value, ok := spec.Values[0].(*ast.BasicLit)
				if !ok {
					t.Fatalf("%s has no literal value", spec.Names[0].Name)
				}
				text, err := strconv.Unquote(value.Value)
				if err != nil {
					t.Fatal(err)
				}
				all[spec.Names[0].Name] = fsm.Reason(text)
			}
			return true
		})
	}
	return all
}

func TestEveryReasonHasOneSentence(t *testing.T) {
	t.Parallel()
	declared := slices.Sorted(maps.Values(reasons(t, source(t))))
	explained := slices.Sorted(maps.Keys(sentences))
	if len(declared) < 100 || !slices.Equal(declared, explained) {
		t.Errorf("the state machine declares\n%v\nand there are sentences for\n%v", declared, explained)
	}
}

// given returns how many arguments the state machine gives with each reason.
func given(t *testing.T) map[fsm.Reason]int {
	t.Helper()
	// before is the number of parameters before a refusal's arguments.
	before := map[string]int{"refuse": 2, "refuseField": 4, "groupRefusal": 2, "overQuota": 3, "refused": 1, "because": 1}
	decls := source(t)
	known, counts := reasons(t, decls), map[fsm.Reason]int{}
	for _, d := range decls {
		var body ast.Node = d // a table of rules
		if function, ok := d.(*ast.FuncDecl); ok {
			body = function.Body
		} else if general, _ := d.(*ast.GenDecl); general.Tok != token.VAR {
			continue
		}
		var named []fsm.Reason // without arguments of their own: a variable holds the reason
		chosen := -1           // the number of arguments that come with the variable
		ast.Inspect(body, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				skip, isRefusal := before[nameOf(n.Fun)]
				if !isRefusal || n.Ellipsis.IsValid() {
					return true
				}
				for _, arg := range n.Args[:min(skip, len(n.Args))] {
					if reason, ok := known[nameOf(arg)]; ok {
						counts[reason] = len(n.Args) - skip
						return false
					}
				}
				chosen = len(n.Args) - skip
			case *ast.Ident:
				if reason, ok := known[n.Name]; ok {
					named = append(named, reason)
				}
			}
			return true
		})
		for _, reason := range named {
			counts[reason] = chosen
		}
	}
	return counts
}

func nameOf(n ast.Expr) string {
	switch n := n.(type) {
	case *ast.Ident:
		return n.Name
	case *ast.SelectorExpr:
		return n.Sel.Name
	}
	return ""
}

func TestSentencesUseTheArgumentsThatTheyGet(t *testing.T) {
	t.Parallel()
	counts := given(t)
	for reason, sentence := range sentences {
		count, used := counts[reason]
		if !used {
			t.Errorf("the state machine never gives the reason %s", reason)
		}
		for i := range count {
			if n := strconv.Itoa(i + 1); !strings.Contains(sentence, "{"+n+"}") && !strings.Contains(sentence, "{"+n+" ") {
				t.Errorf("%s: %q does not use argument %s", reason, sentence, n)
			}
		}
		if more := "{" + strconv.Itoa(count+1); strings.Contains(sentence, more+"}") || strings.Contains(sentence, more+" ") {
			t.Errorf("%s: %q uses more than %d arguments", reason, sentence, count)
		}
	}
}
