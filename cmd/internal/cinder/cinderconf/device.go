package cinderconf

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// convertDevices converts the lines of replication_device, and adds the backend's targets.
func (c *converter) convertDevices(b *Backend, o *option) (all []map[string]any) {
	seen := map[string]bool{}
	for _, a := range o.values {
		parts, err := c.parseDevice(o, a)
		id := parts["backend_id"].plain
		if err == nil && seen[id] {
			err = fmt.Errorf("backend_id %q occurs twice", id)
		}
		if err != nil {
			c.fail("%s: replication_device: %w", a.place, err)
			return nil
		}
		if len(parts) == 0 {
			continue
		}

		device := map[string]any{}
		for _, name := range sortedKeys(parts) {
			c.putOption(b, device, id+".", name, parts[name])
		}
		seen[id] = true
		b.Targets = append(b.Targets, id)
		all = append(all, device)
	}
	return all
}

// parseDevice reads one line of the form key:value,key:value. An empty line has no parts.
func (c *converter) parseDevice(o *option, a *assignment) (map[string]value, error) {
	whole := c.resolve(o, a)
	if strip(whole.plain) == "" {
		return map[string]value{}, nil
	}
	if slices.ContainsFunc(whole.secrets, func(s string) bool { return strings.Contains(s, ",") }) {
		return nil, errors.New("it refers to a credential with a comma, at which Cinder would cut it")
	}

	// Cinder joins a part without a colon to the key of the next part.
	parts := map[string]value{}
	afterPartWithoutColon := false
	plain := strings.Split(whole.plain, ",")
	templates := strings.Split(whole.template, ",")
	for i, part := range plain {
		// No message quotes a part, which may be the end of a password.
		key, text, ok := strings.Cut(part, ":")
		_, template, _ := strings.Cut(templates[i], ":")
		_, twice := parts[strip(key)]
		switch {
		case !ok && i == len(plain)-1:
			return nil, fmt.Errorf("part %d is not of the form key:value", i+1)
		case !ok: // the next part gets the warning
		case afterPartWithoutColon || !optionName.MatchString(strip(key)):
			c.warn("%s: replication_device: part %d is left out: Cinder reads its key, "+
				"with any part before it that lacks a colon, as a name that no driver knows", a.place, i+1)
		case twice:
			return nil, fmt.Errorf("part %d repeats a key", i+1)
		default:
			parts[strip(key)] = value{plain: strip(text), template: strip(template), secrets: whole.secrets}
		}
		afterPartWithoutColon = !ok
	}
	return parts, checkTarget(parts)
}

// checkTarget rejects a device whose backend_id cannot name a site. Drivers give the id a
// meaning, so the import cannot choose another.
func checkTarget(parts map[string]value) error {
	id, named := parts["backend_id"]
	if !named {
		return errors.New("backend_id is missing")
	}
	if id.plain == "default" || id.plain == "" || id.plain != validName(id.plain) {
		shown := fmt.Sprintf("%.128q", id.plain)
		// Without a comma, the next part is in it.
		if id.secretIn("backend_id") || strings.ContainsAny(id.plain, ":=\n") {
			shown = "(not shown, since it may hold a credential)"
		}
		return fmt.Errorf("backend_id %s is not allowed: "+
			"use 1 to %d letters, digits, '.', '-' and '_', and not default", shown, maxName)
	}
	id.secrets = nil // a short password may occur in it by chance
	parts["backend_id"] = id
	return nil
}
