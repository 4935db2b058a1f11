package setup

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
)

// keys is a section of a configuration.
type keys = map[string]any

// adapt returns the configuration of a new node: that of its model, the existing node that it is copied from, with
// the new node's own name and addresses.
func (a *Addition) adapt(model []byte, n Node) ([]byte, error) {
	root, err := yamlfile.Parse(model)
	if err != nil {
		return nil, err
	}
	all, _ := yamlfile.Value(root).(keys) // the model is valid

	a.movePaths(all, n)
	all["node"], all["site"] = n.Name, n.Site
	delete(all, "bootstrap_expect") // it must never found a second deployment
	if n.Witness {
		delete(all, "backends")
		delete(all, "hooks")
		delete(all, "steps") // the second name of that key
	}

	// Give the node its own certificate and addresses. The model's other settings in these sections stay.
	for name, own := range map[string]keys{
		"tls":    {"cert": a.installed(n, n.Name+".pem"), "key": a.installed(n, n.Name+"-key.pem")},
		"api":    {"listen": n.api()},
		"raft":   {"listen": n.raft()},
		"gossip": {"listen": n.gossip(), "join": a.seeds},
	} {
		section, _ := all[name].(keys)
		maps.DeleteFunc(section, func(key string, _ any) bool {
			return own[key] != nil || key == "advertise" || key == "cert" || key == "key"
		})
		maps.Copy(own, section)
		all[name] = own
	}

	text, err := yaml.MarshalWithOptions(all, yaml.CustomMarshaler(func(n json.Number) ([]byte, error) { return []byte(n), nil }))
	return fmt.Appendf(nil, "# The settings of %s. 'lockstep config example' explains these keys and all others.\n%s", n.Model, text), err
}

// movePaths redirects the paths into the model's folder to the new node's folder.
func (a *Addition) movePaths(section keys, n Node) {
	for key, value := range section {
		switch value := value.(type) {
		case keys:
			a.movePaths(value, n)
		case string:
			if filepath.Dir(value) == filepath.Join(a.dir, n.Model) {
				section[key] = a.installed(n, filepath.Base(value))
			}
		}
	}
}
