//go:build ceph

package rbd

import "fmt"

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
