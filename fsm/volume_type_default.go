package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// ProjectDefault is the type that a project's volumes get in place of the default type.
type ProjectDefault struct {
	ProjectID string `cbor:"1,keyasint"`
	TypeID    string `cbor:"2,keyasint"`
}

type defaultTable struct {
	defaults tree.Map[string, *ProjectDefault] // by project
}

func (t *defaultTable) copyFrom(s *State) { t.defaults = tree.Copy(s.defaults) }

func (t *defaultTable) sections(*State) []section {
	return []section{sectionOf(28, t.defaults, func(d *ProjectDefault) { t.defaults.Set(d.ProjectID, d) })}
}

// ProjectDefaults yields the default types that projects have of their own, by project.
func (s *State) ProjectDefaults() iter.Seq[ProjectDefault] {
	return func(yield func(ProjectDefault) bool) {
		s.defaults.Scan(func(project string, d *ProjectDefault) bool { return project == DefaultQuota || yield(*d) })
	}
}

// ProjectDefault returns the default type that was set for a project.
func (s *State) ProjectDefault(project string) (ProjectDefault, bool) {
	return deref(s.defaults.Get(project))
}

// DefaultTypeOf returns the id or name of the type that a project's volumes get if they name none.
func (s *State) DefaultTypeOf(project string) string {
	d, ok := s.defaults.Get(project)
	if !ok {
		d, ok = s.defaults.Get(DefaultQuota)
	}
	if ok && d.TypeID != DefaultTypeID { // a stored type can take that one's place
		return d.TypeID
	}
	return DefaultTypeName
}

// DeploymentDefault returns the default type of the projects without one of their own.
func (s *State) DeploymentDefault() VolumeType {
	t, _ := s.TypeNamed(s.DefaultTypeOf(DefaultQuota))
	return t
}

// SetDeploymentDefault sets the default type of the projects without one of their own.
type SetDeploymentDefault struct {
	TypeID string `cbor:"1,keyasint"`
}

func (c SetDeploymentDefault) apply(s *State, _ Meta) error {
	if _, err := s.typeWithID(c.TypeID); err != nil {
		return err
	}
	s.defaults.Set(DefaultQuota, &ProjectDefault{ProjectID: DefaultQuota, TypeID: c.TypeID})
	return nil
}

// SetDefaultType sets the default type of a project. Without a type, it removes the setting.
type SetDefaultType struct {
	ProjectID string `cbor:"1,keyasint"`
	TypeID    string `cbor:"2,keyasint,omitempty"`
}

func (c SetDefaultType) apply(s *State, _ Meta) error {
	if err := checkName("project_id", c.ProjectID); err != nil {
		return err
	}
	if c.TypeID == "" {
		s.defaults.Delete(c.ProjectID)
		return nil
	}
	if _, err := s.typeWithID(c.TypeID); err != nil {
		return err
	}
	s.defaults.Set(c.ProjectID, new(ProjectDefault(c)))
	return nil
}

// refuseDefault returns an error if a type is the default of a project, or of the deployment.
func (s *State) refuseDefault(typeID string) error {
	if d, _ := s.ProjectDefault(DefaultQuota); d.TypeID == typeID && s.has(protectsByDefault) {
		return refuseField(ErrConflict, VolumeTypeIsDefault, "volume_type_id", typeID)
	}
	for d := range s.ProjectDefaults() {
		if d.TypeID == typeID {
			return refuseField(ErrConflict, VolumeTypeIsDefault, "volume_type_id", typeID)
		}
	}
	return nil
}
