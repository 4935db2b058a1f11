package config

import (
	"fmt"
	"slices"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"

	"github.com/lockstep-storage/lockstep/raftnode"
)

// Releases up to 0.2.0 respelled a name that looks like a number: 007 became 7. The data
// of a node that they started has the respelled name.

// Warnings returns what the operator should change in a valid file. Each names its line or its key.
func (c Config) Warnings() []string { return slices.Concat(c.warnings, c.storeWarnings()) }

// respelled is a name that earlier releases read differently.
type respelled struct {
	field, typed, was string
	line              int
}

// respelling reports whether earlier releases read a node as another text. They left it to
// the library.
func respelling(field string, node ast.Node) (r respelled, ok bool) {
	if _, scalar := node.(ast.ScalarNode); !scalar || node.Type() == ast.NullType {
		return r, false
	}
	r = respelled{field: field, typed: node.GetToken().Value, line: node.GetToken().Position.Line}
	err := yaml.NodeToValue(node, &r.was)
	return r, err == nil && r.was != r.typed
}

// keepIdentity gives the node the names under which an earlier release has started it, since
// a data directory opens under no others.
func (c *Config) keepIdentity(path string, root ast.Node) {
	if r, ok := respelling("data_dir", nodeAt(root, "data_dir")); ok {
		dir, err := beside(path, r.was)
		_, before := raftnode.Owner(dir)
		if _, now := raftnode.Owner(c.DataDir); err == nil && before != "" && now == "" {
			c.DataDir = dir
			c.kept(path, r)
		}
	}
	settle := func(field string, name *string, stored func(deployment, node string) string) {
		r, ok := respelling(field, nodeAt(root, field))
		if !ok {
			return
		}
		switch stored(raftnode.Owner(c.DataDir)) {
		case r.was:
			*name = r.was
			c.kept(path, r)
		case r.typed:
		default:
			c.doubt(path, r)
		}
	}
	settle("node", &c.Node, func(_, node string) string { return node })
	settle("deployment", &c.Deployment, func(deployment, _ string) string { return deployment })
}

// warnOfNames warns of the respelled names that only the replicated state holds.
func (c *Config) warnOfNames(path string, root ast.Node) {
	check := func(field string, node ast.Node) {
		if r, ok := respelling(field, node); ok {
			c.doubt(path, r)
		}
	}
	check("site", nodeAt(root, "site"))
	for i := range c.Backends {
		backend := fmt.Sprintf("backends[%d].", i)
		check(backend+"name", nodeAt(root, backend+"name"))
		if targets, ok := nodeAt(root, backend+"targets").(*ast.SequenceNode); ok {
			for _, target := range targets.Values {
				check(backend+"targets", target)
			}
		}
		if sites, ok := nodeAt(root, backend+"options.sites").(*ast.MappingNode); ok {
			for _, site := range sites.Values {
				check(backend+"options.sites", site.Key)
			}
		}
	}
}

func (c *Config) kept(path string, r respelled) {
	c.warnings = append(c.warnings, fmt.Sprintf("%[1]s:%[2]d: %[3]s: an earlier release read %[4]s as %[5]s, and the node's data have that name. "+
		"The node keeps it: write %[3]s: %[5]q", path, r.line, r.field, r.typed, r.was))
}

func (c *Config) doubt(path string, r respelled) {
	c.warnings = append(c.warnings, fmt.Sprintf("%[1]s:%[2]d: %[3]s: releases up to 0.2.0 read %[4]s as %[5]s. "+
		"If the deployment has run with one of them, write %[5]q; otherwise write %[4]q", path, r.line, r.field, r.typed, r.was))
}
