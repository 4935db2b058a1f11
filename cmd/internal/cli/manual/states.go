package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
)

// constantList names a parenthesized list of string constants, by its file and one of its constants.
type constantList struct {
	file   string
	member string
}

// stateTable is a table of states.md. It has a row for each constant of its lists, with that constant's comment.
type stateTable struct {
	part   string
	titles []string
	lists  []constantList
}

func stateTables() []stateTable {
	const volumeCauses = "fsm/preflight/cover.go"
	const instanceCauses = "api/client/protection.go"
	return []stateTable{{
		part:   "site states",
		titles: []string{"`STATE`", "Meaning"},
		lists:  []constantList{{"api/operator/advice/site.go", "siteInUse"}, {"api/client/outlook.go", "SiteWorking"}},
	}, {
		part:   "readiness",
		titles: []string{"`READY`", "Meaning"},
		lists:  []constantList{{"api/operator/advice/readiness.go", "readyYes"}},
	}, {
		part:   "unprotected causes",
		titles: []string{"Code", "Cause"},
		lists:  []constantList{{volumeCauses, "NoTarget"}, {instanceCauses, "CauseNoVolumes"}},
	}, {
		part:   "unknown causes",
		titles: []string{"Code", "Cause"},
		lists:  []constantList{{volumeCauses, "Unsynced"}, {instanceCauses, "CauseNoNova"}},
	}}
}

// stateParts returns the tables of states.md.
func stateParts(root string) (parts []part, err error) {
	for _, table := range stateTables() {
		var text strings.Builder
		text.WriteString(tableHead(table.titles...))
		for _, list := range table.lists {
			constants, err := readConstants(filepath.Join(root, list.file), list.member)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", list.file, err)
			}
			for _, c := range constants {
				text.WriteString(tableRow(code(c.value), sentence(c.comment)))
			}
		}
		parts = append(parts, part{table.part, text.String()})
	}
	return parts, nil
}

// constant is a string constant with its comment.
type constant struct {
	name    string
	value   string
	comment string
}

// readConstants returns the list of constants that has a member. Each must have a comment.
func readConstants(path, member string) ([]constant, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, declaration := range file.Decls {
		list := constantsOf(declaration)
		if !slices.ContainsFunc(list, func(c constant) bool { return c.name == member }) {
			continue
		}
		for _, c := range list {
			if c.value == "" || c.comment == "" {
				return nil, fmt.Errorf("the reference lists the constant %s: give it a string literal and a comment", c.name)
			}
		}
		return list, nil
	}
	return nil, errors.New("there is no constant " + member + ": correct stateTables")
}

func constantsOf(declaration ast.Decl) (list []constant) {
	general, ok := declaration.(*ast.GenDecl)
	if !ok || general.Tok != token.CONST {
		return nil
	}
	for _, spec := range general.Specs {
		if spec, ok := spec.(*ast.ValueSpec); ok && len(spec.Values) > 0 {
			comment := cmp.Or(spec.Doc, spec.Comment).Text()
			list = append(list, constant{name: spec.Names[0].Name, value: literal(spec.Values[0]), comment: comment})
		}
	}
	return list
}

// sentence puts a text that is not empty on one line, with a capital letter and a full stop.
func sentence(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".") + "."
}
