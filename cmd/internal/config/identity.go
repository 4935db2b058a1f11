package config

import (
	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"

	"github.com/lockstep-storage/lockstep/raftnode"
)

// keepIdentity gives the node the names that its data directory has, since that opens under no others.
// Releases up to 0.2.0 normalized a name that looks like a number, so a node with the name 007 stored 7.
func (c *Config) keepIdentity(path string, root ast.Node) {
	// The data may be in the directory with the normalized name.
	if name, differs := normalized(nodeAt(root, "data_dir")); differs {
		dir, err := beside(path, name)
		_, ownerThere := raftnode.Owner(dir)
		_, ownerHere := raftnode.Owner(c.DataDir)
		if err == nil && ownerThere != "" && ownerHere == "" {
			c.DataDir = dir
		}
	}

	if name, differs := normalized(nodeAt(root, "node")); differs {
		if _, stored := raftnode.Owner(c.DataDir); stored == name {
			c.Node = name
		}
	}
	if name, differs := normalized(nodeAt(root, "deployment")); differs {
		if stored, _ := raftnode.Owner(c.DataDir); stored == name {
			c.Deployment = name
		}
	}
}

// normalized returns a scalar as the YAML library reads it, and whether that differs from its spelling.
func normalized(node ast.Node) (text string, differs bool) {
	if _, isScalar := node.(ast.ScalarNode); !isScalar || node.Type() == ast.NullType {
		return "", false
	}
	err := yaml.NodeToValue(node, &text)
	return text, err == nil && text != node.GetToken().Value
}
