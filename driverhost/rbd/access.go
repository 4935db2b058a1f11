//go:build ceph

package rbd

import (
	"fmt"

	"github.com/ceph/go-ceph/rbd"
)

// isDenied reports whether an OSD or a monitor has refused a request for lack of a capability.
func isDenied(err error) bool { return cephCode(err) == codeDenied || cephCode(err) == codeNoAccess }

// grantStep says how to add a capability for a kind of daemon. "ceph auth caps" replaces all capabilities of a
// user, and the driver may not read them.
func grantStep(user, daemon, capability string) string {
	return fmt.Sprintf("list its capabilities with `ceph auth get client.%s`, and repeat all of them in `ceph auth caps client.%[1]s`, "+
		"with '%s' added to those for %s", user, capability, daemon)
}

// checkAccess returns an error if Ceph denies the driver's user the whole pool. It reads an object, because opening
// a pool needs no capability. A connection keeps the capabilities with which it began. Any other failure says
// nothing about access, and returns nil.
func (p *pool) checkAccess(cfg SiteConfig) error {
	_, err := p.io.Stat(p.ownName(recordObject))
	if cephCode(err) != codeDenied {
		return nil
	}
	return fmt.Errorf("the Ceph user client.%s may not use pool %s: %s: %w", cfg.User, cfg.Pool, grantStep(cfg.User, "osd", "profile rbd pool="+cfg.Pool), err)
}

// dataPoolOf returns the name of the pool that has the data of an image.
func (p *pool) dataPoolOf(imageID string) (string, error) {
	id, err := p.classes().DataPool(imageID)
	if err != nil {
		return "", err
	}
	if id < 0 {
		return p.io.GetPoolName()
	}
	return p.conn.GetPoolByID(id)
}

// explainGlancePool names the likely cause if Ceph has denied a disk that the driver can list.
func (s *site) explainGlancePool(name string, err error) error {
	if cephCode(err) != codeDenied {
		return err
	}
	return fmt.Errorf("the Ceph user may not read the Glance image of %s: at each site, %s, and restart the agent: %w",
		name, grantStep(s.cfg.User, "osd", "profile rbd-read-only pool=GLANCE_POOL"), err)
}

// explainFlatten names the data pool, of a disk or of its Glance image, for which Ceph has denied a flattening.
func (s *site) explainFlatten(p *pool, disk *rbd.Image, err error) error {
	if cephCode(err) != codeDenied {
		return err
	}
	explain := func(pool, capability string) error {
		return fmt.Errorf("the Ceph user may not use the data pool %s: at each site, %s, and restart the agent: %w",
			pool, grantStep(s.cfg.User, "osd", capability+" pool="+pool), err)
	}
	if pool := p.deniedParentData(disk); pool != "" {
		return explain(pool, "profile rbd-read-only")
	}
	id, idErr := disk.GetId()
	pool, poolErr := p.dataPoolOf(id)
	if idErr != nil || poolErr != nil {
		return err
	}
	if granted, known := (right{pool: pool}).try(p.conn); known && !granted {
		return explain(pool, "profile rbd")
	}
	return err
}

// deniedParentData returns the data pool of a clone's parent if Ceph denies reads there, and otherwise "".
func (p *pool) deniedParentData(clone *rbd.Image) string {
	parent, err := clone.GetParent()
	if err != nil {
		return ""
	}

	// The parent's header, in the parent's own pool, names the pool that has its data.
	headers, err := p.conn.OpenIOContext(parent.Image.PoolName)
	if err != nil {
		return ""
	}
	defer headers.Destroy()
	name, err := (&pool{conn: p.conn, io: headers}).dataPoolOf(parent.Image.ImageID)
	if err != nil {
		return ""
	}

	// Try a read there. The object need not exist: only a denial counts.
	data, err := p.conn.OpenIOContext(name)
	if err != nil {
		return ""
	}
	defer data.Destroy()
	if _, err := data.Stat(recordObject); cephCode(err) != codeDenied {
		return ""
	}
	return name
}

// explainDataPool names the separate data pool if Ceph has denied the creation of an image. The
// driver has just written its token to the image's own pool, so that one is not the cause.
func (p *pool) explainDataPool(err error) error {
	if cephCode(err) != codeDenied {
		return err
	}
	name, readErr := p.dataPool()
	if readErr != nil || name == "" {
		return err
	}
	return fmt.Errorf("the Ceph user may not use the data pool %q (%s): at each site, %s, and restart the agent: %w",
		name, dataPoolOption, grantStep(p.user, "osd", "profile rbd pool="+name), err)
}
