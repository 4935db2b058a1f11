package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/metric"
)

// The metrics are read from the source, because a node exports many of them only in some states.
// Package metric says how to declare one. 'make monitoring' compares the result with real nodes.

// declaredMetric is a metric as the source declares it.
type declaredMetric struct {
	name   string
	kind   string
	help   string
	labels []string
}

func (m declaredMetric) row() string {
	var labels []string
	for _, label := range slices.Sorted(slices.Values(m.labels)) {
		labels = append(labels, code(label))
	}
	return tableRow(code(m.name), m.kind, strings.Join(labels, ", "), m.help)
}

// metricParts returns the tables of metrics.md.
func metricParts(root string) ([]part, error) {
	all, err := metricsBelow(filepath.Join(root, "api"), filepath.Join(root, "cmd"))
	if err != nil {
		return nil, err
	}

	var usual, journals, instances []string
	for _, m := range all {
		switch {
		case strings.HasPrefix(m.name, "lockstep_journal_"):
			journals = append(journals, m.row())
		case strings.HasPrefix(m.name, "lockstep_servers_"), strings.HasPrefix(m.name, "lockstep_inventory_"):
			instances = append(instances, m.row())
		default:
			usual = append(usual, m.row())
		}
	}

	table := func(title string, rows []string) string {
		slices.Sort(rows)
		return tableHead(title, "type", "labels", "means") + strings.Join(slices.Compact(rows), "")
	}
	return []part{
		{"metrics", table("metric", usual)},
		{"journal metrics", table("metric with journals", journals)},
		{"instance metrics", table("metric with Nova", instances)},
	}, nil
}

// metricsBelow returns the metrics of all Go files in some directories, except tests.
func metricsBelow(dirs ...string) (all []declaredMetric, err error) {
	visit := func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && entry.Name() == "manual" {
			return fs.SkipDir // its strings are prefixes of metric names, not metrics
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}

		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		found, err := metricsIn(path, string(source))
		all = append(all, found...)
		return err
	}

	for _, dir := range dirs {
		if err := filepath.WalkDir(dir, visit); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// metricsIn returns the metrics of one file. It fails if the file has the name of a metric in a form
// that it cannot read, so that no metric is left out unnoticed.
func metricsIn(path, source string) ([]declaredMetric, error) {
	if !strings.Contains(source, `/client_golang/prometheus"`) && !strings.Contains(source, `/api/metric"`) {
		return nil, nil
	}

	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	var all []declaredMetric
	var unreadable []error
	lists := labelLists{}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.AssignStmt:
			lists.note(node)
		case *ast.CallExpr:
			if m := lists.metricOf(node); isMetricName(m.name) && m.help != "" {
				all = append(all, m)
				return false
			}
		case *ast.BasicLit:
			if isMetricName(literal(node)) {
				unreadable = append(unreadable, fmt.Errorf("%s: cannot read the metric %s: declare it as package api/metric says",
					positions.Position(node.Pos()), node.Value))
			}
		}
		return true
	})
	return all, errors.Join(unreadable...)
}

func isMetricName(text string) bool { return strings.HasPrefix(text, "lockstep_") }

// labelLists has the slice literal that each variable of a file was last given.
type labelLists map[string]*ast.CompositeLit

func (l labelLists) note(assignment *ast.AssignStmt) {
	variable, isVariable := assignment.Lhs[0].(*ast.Ident)
	list, isList := assignment.Rhs[0].(*ast.CompositeLit)
	if isVariable && isList {
		l[variable.Name] = list
	}
}

// metricOf reads a call as the declaration of a metric. For any other call, it returns an empty name.
func (l labelLists) metricOf(call *ast.CallExpr) declaredMetric {
	for i, argument := range call.Args {
		rest := call.Args[i+1:]
		if options, ok := argument.(*ast.CompositeLit); ok {
			m := metricOfOptions(options)
			m.labels = l.labelsIn(rest)
			return m
		}
		if name := literal(argument); name != "" && len(rest) > 0 {
			m := declaredMetric{name: name, kind: "gauge", help: literal(rest[0]), labels: l.labelsIn(rest[1:])}
			if metric.IsCounter(name) {
				m.kind = "counter"
			}
			return m
		}
	}
	return declaredMetric{}
}

// metricOfOptions reads a literal such as prometheus.GaugeOpts{...}.
func metricOfOptions(options *ast.CompositeLit) declaredMetric {
	typeName, ok := options.Type.(*ast.SelectorExpr)
	if !ok {
		return declaredMetric{}
	}
	fields := map[string]string{}
	for _, element := range options.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok {
			fields[fmt.Sprint(field.Key)] = literal(field.Value)
		}
	}
	kind := strings.ToLower(strings.TrimSuffix(typeName.Sel.Name, "Opts"))
	return declaredMetric{name: fields["Name"], kind: kind, help: fields["Help"]}
}

// labelsIn returns the string literals among arguments, also those in a slice. The values of labels are never literals.
func (l labelLists) labelsIn(arguments []ast.Expr) (labels []string) {
	for _, argument := range arguments {
		switch argument := argument.(type) {
		case *ast.Ident:
			if list := l[argument.Name]; list != nil {
				labels = append(labels, l.labelsIn(list.Elts)...)
			}
		case *ast.CompositeLit:
			labels = append(labels, l.labelsIn(argument.Elts)...)
		default:
			if label := literal(argument); label != "" {
				labels = append(labels, label)
			}
		}
	}
	return labels
}

// literal returns the value of a string literal, or "" for any other expression.
func literal(expression ast.Expr) string {
	basic, ok := expression.(*ast.BasicLit)
	if !ok || basic.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(basic.Value) // the parser has checked it
	return text
}
