package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// source has the declarations of package client.
type source struct {
	types     map[string]*declaration // by their names in Go
	constants map[string]string       // the values of the texts, by their names in Go
	enums     map[string]*enum        // by the names of their schemas

	problems []error // found while making schemas
}

// declaration is a type with its comment.
type declaration struct {
	*ast.TypeSpec

	doc *ast.CommentGroup
}

// enum is an enumeration of texts.
type enum struct {
	doc      string
	values   []any
	meanings []string // the comment of each value; may be empty
}

// field is a field of a struct as JSON has it.
type field struct {
	*ast.Field

	path      string // TYPE.FIELD, in Go
	goName    string
	name      string // in JSON
	tag       reflect.StructTag
	isOmitted bool     // if it is zero
	typ       ast.Expr // with the argument of a generic struct in place of its parameter
}

func readSource(dir string) (*source, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(names) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("%s has no Go files: run this in the root of the repository", dir))
	}

	src := &source{types: map[string]*declaration{}, constants: map[string]string{}, enums: map[string]*enum{}}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, decl := range file.Decls {
			if block, ok := decl.(*ast.GenDecl); ok {
				src.addBlock(block)
			}
		}
	}
	return src, nil
}

func (s *source) addBlock(block *ast.GenDecl) {
	// Several blocks may add to one enumeration. The constants of an ordinary block go into one that is not kept.
	values := &enum{}
	words := directive(block.Doc, "enum")
	if len(words) > 0 {
		values = cmp.Or(s.enums[words[0]], &enum{doc: block.Doc.Text()})
		s.enums[words[0]] = values
		for _, word := range words[1:] {
			values.add(strings.Trim(word, `"`), "")
		}
	}

	for _, spec := range block.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			s.types[spec.Name.Name] = &declaration{TypeSpec: spec, doc: cmp.Or(spec.Doc, block.Doc)}
		case *ast.ValueSpec:
			if text, isText := textOf(spec); isText {
				s.constants[spec.Names[0].Name] = text
				values.add(text, spec.Comment.Text())
			}
		}
	}
}

func (e *enum) add(value, meaning string) {
	e.values = append(e.values, value)
	e.meanings = append(e.meanings, meaning)
}

// textOf returns the value of a constant, if that is a literal text.
func textOf(spec *ast.ValueSpec) (string, bool) {
	if len(spec.Values) != 1 {
		return "", false
	}
	literal, isLiteral := spec.Values[0].(*ast.BasicLit)
	if !isLiteral {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}

// directive returns the words after //openapi:VERB in a comment, which may be nil.
func directive(doc *ast.CommentGroup, verb string) []string {
	if doc == nil {
		return nil
	}
	for _, line := range doc.List {
		if rest, found := strings.CutPrefix(line.Text, "//openapi:"+verb+" "); found {
			return strings.Fields(rest)
		}
	}
	return nil
}

var wordBoundary = regexp.MustCompile(`([a-z])([A-Z])`)

// schemaName returns the name of the type's schema for answers.
func (d *declaration) schemaName() string {
	if words := directive(d.doc, "name"); len(words) > 0 {
		return words[0]
	}
	return strings.ToLower(wordBoundary.ReplaceAllString(d.Name.Name, "${1}_$2"))
}

// fieldsOf returns the fields of a struct, with those of the structs that it embeds.
func (s *source) fieldsOf(typeName string) (all []field) {
	// An alias stands for a generic struct, whose fields are lists of its one argument.
	decl := s.types[typeName]
	var argument ast.Expr
	if instance, ok := decl.Type.(*ast.IndexExpr); ok {
		decl = s.types[nameOf(instance.X)]
		argument = instance.Index
	}
	body, isStruct := decl.Type.(*ast.StructType)
	if !isStruct {
		return nil
	}

	for _, declared := range body.Fields.List {
		if len(declared.Names) == 0 && s.types[nameOf(declared.Type)] != nil {
			all = append(all, s.fieldsOf(nameOf(declared.Type))...)
			continue
		}
		for _, name := range declared.Names {
			f := newField(decl, declared, name.Name)
			if argument != nil && nameOf(f.typ) == "[]"+decl.TypeParams.List[0].Names[0].Name {
				f.typ = &ast.ArrayType{Elt: argument}
			}
			if name.IsExported() && f.name != "-" {
				all = append(all, f)
			}
		}
	}
	return all
}

func newField(parent *declaration, declared *ast.Field, goName string) field {
	f := field{Field: declared, path: parent.Name.Name + "." + goName, goName: goName, typ: declared.Type}
	if declared.Tag != nil {
		f.tag = reflect.StructTag(strings.Trim(declared.Tag.Value, "`"))
	}
	name, options, _ := strings.Cut(f.tag.Get("json"), ",")
	f.name = cmp.Or(name, goName)
	f.isOmitted = strings.Contains(options, "omit")
	return f
}

// nameOf returns a type as the source spells it.
func nameOf(typ ast.Expr) string { return types.ExprString(typ) }

// options returns the parts of one of a field's tags.
func (f field) options(key string) []string {
	return strings.FieldsFunc(f.tag.Get(key), func(r rune) bool { return r == ',' })
}

func (f field) has(key, option string) bool { return slices.Contains(f.options(key), option) }

// addKeywords copies the options KEYWORD=VALUE of a tag to the schema of a field, or to that of its items.
func (f field) addKeywords(key string, whole, item object) {
	for _, option := range f.options(key) {
		keyword, text, isKeyword := strings.Cut(option, "=")
		if !isKeyword {
			continue
		}
		var value any = text
		if number, err := strconv.ParseInt(text, 10, 64); err == nil {
			value = number
		}
		if strings.HasSuffix(keyword, "Items") {
			whole[keyword] = value
		} else {
			item[keyword] = value
		}
	}
}

// namedSchema returns the name in the tag schema, or "".
func (f field) namedSchema() string {
	for _, option := range f.options("schema") {
		if !strings.Contains(option, "=") && !slices.Contains([]string{"required", "nullable", "signed", "-"}, option) {
			return option
		}
	}
	return ""
}

// listedValues returns those in the tag enum.
func (f field) listedValues() (values []any) {
	if list, ok := f.tag.Lookup("enum"); ok {
		for value := range strings.SplitSeq(list, ",") {
			values = append(values, value)
		}
	}
	return values
}

func (s *source) complain(f field, problem string) {
	s.problems = append(s.problems, fmt.Errorf("client.%s %s", f.path, problem))
}

// err returns the problems that were found in the fields, or nil.
func (s *source) err() error { return errors.Join(s.problems...) }
