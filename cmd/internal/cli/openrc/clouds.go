package openrc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// cloud is an entry of clouds.yaml, with what other files add to it.
type cloud struct {
	name, file string
	top, auth  map[string]string // the entry's own values, and those of its section auth
	regions    []region
}

// region is an item of an entry's list regions. Its values win over those of the entry.
type region struct {
	name   string
	values entry
}

// entry is the part of a file that describes one cloud.
type entry struct {
	file string
	node ast.Node // nil if the file has no such entry
}

// findCloud reads the entry of a cloud. secure.yaml wins over clouds.yaml, and that wins over
// the entry's profile in clouds-public.yaml.
func findCloud(getenv func(string) string, name string) (cloud, error) {
	dirs := directories(getenv)
	plain, err := firstFile(dirs, "clouds", getenv("OS_CLIENT_CONFIG_FILE"))
	if err != nil {
		return cloud{}, err
	}
	secure, err := firstFile(dirs, "secure", getenv("OS_CLIENT_SECURE_FILE"))
	if err != nil {
		return cloud{}, err
	}

	c := cloud{name: name, file: cmp.Or(plain.path, secure.path), top: map[string]string{}, auth: map[string]string{}}
	own := []entry{{plain.path, plain.clouds[name]}, {secure.path, secure.clouds[name]}}
	switch {
	case c.file == "":
		return c, fmt.Errorf("no clouds.yaml can be read in %s", strings.Join(dirs, ", "))
	case own[0].node == nil && own[1].node == nil:
		return c, fmt.Errorf("%s has no such cloud, only %q", c.file, slices.Sorted(maps.Keys(plain.clouds)))
	}

	if err := c.add(own...); err != nil {
		return c, err
	}
	if err := c.addProfile(dirs, own); err != nil {
		return c, err
	}
	err = c.chooseRegion(getenv("OS_REGION_NAME"))
	return c, err
}

// addProfile adds the profile that the cloud names. The cloud's own entries take precedence.
func (c *cloud) addProfile(dirs []string, own []entry) error {
	profile := cmp.Or(c.top["profile"], c.top["cloud"])
	if profile == "" {
		return nil
	}
	public, err := firstFile(dirs, "clouds-public", "")
	if err != nil {
		return err
	}
	node, ok := public.profiles[profile]
	if !ok && cmp.Or(c.auth["auth_url"], c.top["auth_url"]) == "" {
		return fmt.Errorf("profile %q is in no clouds-public.yaml: add auth_url to the cloud in %s", profile, c.file)
	}
	return c.add(append([]entry{{public.path, node}}, own...)...)
}

// chooseRegion adds the values of a region. Without a name it takes the first one.
func (c *cloud) chooseRegion(name string) error {
	if len(c.regions) == 0 {
		return nil
	}
	i := slices.IndexFunc(c.regions, func(r region) bool { return name == "" || r.name == name })
	if i < 0 {
		return fmt.Errorf("OS_REGION_NAME %q is not among its regions in %s", name, c.file)
	}
	c.top["region_name"] = c.regions[i].name
	return c.add(c.regions[i].values)
}

// add takes the values of entries. A later one wins.
func (c *cloud) add(entries ...entry) error {
	for _, e := range entries {
		keys, err := addValues(c.top, e.node)
		if err == nil {
			_, err = addValues(c.auth, keys["auth"])
		}
		if err == nil {
			err = c.setRegions(e.file, keys["regions"])
		}
		if err != nil {
			return invalid(e.file, err)
		}
	}
	return nil
}

func (c *cloud) setRegions(file string, node ast.Node) error {
	if absent(node) {
		return nil
	}
	list, ok := node.(*ast.SequenceNode)
	if !ok {
		return wrongKind(node)
	}

	if len(list.Values) > 0 {
		c.regions = nil
	}
	for _, item := range list.Values {
		r := region{values: entry{file: file}}
		r.name, ok = typed(item)
		if !ok {
			keys, err := keysOf(item)
			if err != nil {
				return err
			}
			r.name, _ = typed(keys["name"])
			r.values.node = keys["values"]
		}
		c.regions = append(c.regions, r)
	}
	return nil
}

// addValues copies the plain values of a mapping. It returns all keys of the mapping.
func addValues(to map[string]string, mapping ast.Node) (map[string]ast.Node, error) {
	keys, err := keysOf(mapping)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if text, ok := typed(keys[key]); ok {
			to[strings.ReplaceAll(key, "-", "_")] = text
		}
	}
	return keys, err
}
