//go:build ceph

package rbd

import "fmt"

// checkAccess returns an error if Ceph denies the driver's user the whole pool. Opening a pool needs no right,
// and a connection keeps the rights with which it began. Any other failure is no answer, and returns nil.
func (p *pool) checkAccess(cfg SiteConfig) error {
	_, err := p.io.Stat(recordObject)
	if cephCode(err) != codeDenied {
		return nil
	}
	return fmt.Errorf("the Ceph user client.%s may not use pool %s: add 'profile rbd pool=%s' to its osd capabilities with ceph auth caps: %w",
		cfg.User, cfg.Pool, cfg.Pool, err)
}

// explainGlancePool names the likely cause if Ceph has denied a disk that the driver can list.
func explainGlancePool(name string, err error) error {
	if cephCode(err) != codeDenied {
		return err
	}
	return fmt.Errorf("the Ceph user may not read the Glance image of %s: add 'profile rbd-read-only pool=GLANCE_POOL' to its osd "+
		"capabilities at each site, and restart the agent: %w", name, err)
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
	return fmt.Errorf("the Ceph user may not use the data pool %q (%s): add 'profile rbd pool=%s' to its osd capabilities at each site, and restart the agent: %w",
		name, dataPoolOption, name, err)
}
