package yamlfile

import "github.com/goccy/go-yaml/ast"

const (
	// maxResolved bounds a document in which each alias is written out, in bytes. Ten
	// short lines of aliases can stand for a billion values.
	maxResolved = 8 << 20
	// nodeSize is what a value counts beyond its text.
	nodeSize = 16
)

// resolver copies a tree without its anchors, aliases and merges. The copy has only
// mappings, lists and scalars, so each part of it can be decoded without the others.
type resolver struct {
	anchors map[string]ast.Node // resolved
	size    int
	repeats bool // a mapping may have a key twice
}

// resolve copies a node that has depth levels around it.
func (r *resolver) resolve(node ast.Node, depth int) (ast.Node, error) {
	at := node.GetToken()
	r.size += nodeSize + len(at.Value)
	if r.size > maxResolved {
		return nil, mistake(at, "the aliases expand to more than %d MiB, which is the limit", maxResolved>>20)
	}
	if depth > maxDepth {
		return nil, tooDeep(at)
	}

	switch n := node.(type) {
	case *ast.AnchorNode:
		value, err := r.resolve(n.Value, depth)
		r.anchors[n.Name.GetToken().Value] = value
		return value, err
	case *ast.AliasNode:
		value, ok := r.anchors[n.Value.GetToken().Value]
		if !ok {
			return nil, mistake(at, "this alias has no complete anchor above it; put quotes around a value that begins with *")
		}
		return r.resolve(value, depth)
	case *ast.MappingKeyNode:
		return r.resolve(n.Value, depth)
	case *ast.LiteralNode:
		return r.resolve(n.Value, depth)
	case *ast.MappingNode:
		return r.mapping(n, depth+1)
	case *ast.SequenceNode:
		return withItems(n, func(item ast.Node) (ast.Node, error) { return r.resolve(item, depth+1) })
	case ast.ScalarNode:
		return n, nil
	}
	return nil, mistake(at, "this is not a value; put quotes around a value with special characters")
}

// mapping copies a mapping. Its own keys win over merged ones, wherever the merge stands.
// Of several merged mappings, the first wins.
func (r *resolver) mapping(n *ast.MappingNode, depth int) (ast.Node, error) {
	var own, merged []*ast.MappingValueNode
	for _, pair := range n.Values {
		pair, err := r.pair(pair, depth)
		if err != nil {
			return nil, err
		}
		if !pair.Key.IsMergeKey() {
			own = append(own, pair)
			continue
		}
		more, err := mergedPairs(pair)
		if err != nil {
			return nil, err
		}
		merged = append(merged, more...)
	}

	// The mapping's own keys come first, so they hide merged keys of the same name.
	copied, seen := *n, map[string]bool{}
	copied.Values = nil
	for i, pair := range append(own, merged...) {
		key := pair.Key.GetToken()
		if !seen[key.Value] || r.repeats && i < len(own) {
			copied.Values = append(copied.Values, pair)
		} else if i < len(own) {
			return nil, mistake(key, "this key is in its section twice")
		}
		seen[key.Value] = true
	}
	return &copied, nil
}

func (r *resolver) pair(n *ast.MappingValueNode, depth int) (*ast.MappingValueNode, error) {
	key, err := r.resolve(n.Key, depth)
	if err != nil {
		return nil, err
	}
	scalar, ok := key.(ast.ScalarNode)
	if !ok {
		return nil, mistake(n.GetToken(), "a key must be text")
	}
	copied := *n
	copied.Key = scalar
	copied.Value, err = r.resolve(n.Value, depth)
	return &copied, err
}

// mergedPairs returns the keys and values that a << brings.
func mergedPairs(merge *ast.MappingValueNode) (pairs []*ast.MappingValueNode, err error) {
	sources := []ast.Node{merge.Value}
	if list, ok := merge.Value.(*ast.SequenceNode); ok {
		sources = list.Values
	}
	for _, source := range sources {
		mapping, ok := source.(*ast.MappingNode)
		if !ok {
			return nil, mistake(merge.Key.GetToken(), "<< takes an alias of keys and values, or a list of such aliases")
		}
		pairs = append(pairs, mapping.Values...)
	}
	return pairs, nil
}

// withItems returns a copy of a list with each item changed.
func withItems(list *ast.SequenceNode, change func(ast.Node) (ast.Node, error)) (_ ast.Node, err error) {
	copied := *list
	copied.Values = make([]ast.Node, len(list.Values))
	for i, item := range list.Values {
		if copied.Values[i], err = change(item); err != nil {
			return nil, err
		}
	}
	return &copied, nil
}
