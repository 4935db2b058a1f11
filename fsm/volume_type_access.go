package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// TypeAccess lets a project use a private volume type.
type TypeAccess struct {
	TypeID    string `cbor:"1,keyasint"`
	ProjectID string `cbor:"2,keyasint"`
}

type grantTable struct {
	grants tree.Map[string, *TypeAccess] // by type id/project
}

func (t *grantTable) copyFrom(s *State) { t.grants = tree.Copy(s.grants) }

func (t *grantTable) sections(*State) []section {
	return []section{sectionOf(27, t.grants, t.putGrant)}
}

func (t *grantTable) putGrant(g *TypeAccess) { t.grants.Set(tree.ChildKey(g.TypeID, g.ProjectID), g) }

// TypeOpenTo reports whether a project may use a volume type.
func (s *State) TypeOpenTo(t *VolumeType, project string) bool {
	_, granted := s.grants.Get(tree.ChildKey(t.ID, project))
	return !t.Private || granted
}

// TypeProjects returns the projects that were given access to a volume type, sorted.
func (s *State) TypeProjects(typeID string) (projects []string) {
	tree.EachChild(s.grants, typeID, func(_ string, g *TypeAccess) bool {
		projects = append(projects, g.ProjectID)
		return true
	})
	return projects
}

// SetTypeAccess gives a project access to a private volume type, or takes it away. The project
// keeps the volumes that it has. The state rejects a command that would change nothing.
type SetTypeAccess struct {
	TypeID    string `cbor:"1,keyasint"`
	ProjectID string `cbor:"2,keyasint"`
	Granted   bool   `cbor:"3,keyasint,omitempty"`
}

func (c SetTypeAccess) apply(s *State, _ Meta) error {
	t, err := s.typeWithID(c.TypeID)
	if err != nil {
		return err
	}
	if err := checkName("project", c.ProjectID); err != nil {
		return err
	}

	switch has := s.TypeOpenTo(&t, c.ProjectID); {
	case !t.Private:
		return refuseField(ErrConflict, VolumeTypePublic, "volume_type", t.ID)
	case has && c.Granted:
		return refuseField(ErrExists, TypeAccessExists, "project", c.ProjectID, t.ID)
	case has:
		s.grants.Delete(tree.ChildKey(t.ID, c.ProjectID))
	case c.Granted:
		s.putGrant(&TypeAccess{TypeID: t.ID, ProjectID: c.ProjectID})
	default:
		return refuseField(ErrNotFound, TypeAccessNotFound, "project", c.ProjectID, t.ID)
	}
	return nil
}
