package convert

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// fixedKey is the id by which Cinder names the one key in its configuration.
const fixedKey = "00000000-0000-0000-0000-000000000000"

// encryptions returns those of the types, and notes in c.stays the types that cannot move.
func (c *converter) encryptions() map[string]fsm.Encryption {
	all := map[string]fsm.Encryption{}
	for _, row := range c.rows["encryption"] {
		id := row.Text("volume_type_id")
		all[id] = fsm.Encryption{
			ID: cmp.Or(row.Text("encryption_id"), id), Provider: row.Text("provider"), Cipher: row.Text("cipher"), KeySize: row.Int("key_size"),
			ControlLocation: row.Text("control_location"), CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
		}
		c.stays[id] = all[id].ControlLocation != "front-end" || c.rules.OnlyHeld && !c.held[id]
	}
	return all
}

// foreignKey returns why the nodes could not find a key, or "".
func (c *converter) foreignKey(id string) string {
	switch manager := c.header.Config["key_manager"]["backend"]; {
	case id == fixedKey:
		return "has the fixed key of cinder.conf"
	case id != "" && manager != "" && !strings.Contains(strings.ToLower(manager), "barbican"):
		return "has its key in " + manager
	}
	return ""
}

// lockedIn returns why the encryption of a volume keeps it in Cinder, or "".
func (c *converter) lockedIn(v *volume) string {
	_, section, _ := strings.Cut(v.at.host, "@")
	switch t := c.types[v.typeID]; {
	case c.stays[v.typeID]:
		return "has a type that cannot be migrated"
	case t == nil && (v.KeyID != "" || c.encryptsByDefault()):
		return "has no type that describes its encryption"
	case t != nil && t.Encrypted() != (v.KeyID != ""):
		return "and its type disagree about encryption"
	case v.KeyID != "" && strings.Contains(strings.ToLower(c.header.Config[section]["volume_driver"]), "nfs"):
		return "is on NFS"
	}
	return c.foreignKey(v.KeyID)
}

// encryptsByDefault reports whether the type that replaces an unknown one is encrypted.
func (c *converter) encryptsByDefault() bool {
	for _, t := range c.types {
		if t.Name == fsm.DefaultTypeName {
			return t.Encrypted()
		}
	}
	return false
}
