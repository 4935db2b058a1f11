//go:build ceph

package rbd

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/ceph/go-ceph/rados"
)

// newConn returns a connection that has read the site's ceph.conf, and is not connected yet.
func (c SiteConfig) newConn() (conn *rados.Conn, err error) {
	if c.cinder == nil {
		conn, err = rados.NewConnWithUser(c.User)
	} else { // RBDDriver gives Ceph the name of the cluster, and Ceph finds the keyring by that name
		conn, err = rados.NewConnWithClusterAndUser(c.ClusterName, "client."+c.User)
	}
	if err != nil {
		return nil, err
	}

	if c.Conf == "" {
		err = conn.ReadDefaultConfigFile()
	} else {
		err = conn.ReadConfigFile(c.Conf)
	}
	if err == nil && c.cinder != nil {
		err = conn.SetConfigOption("rbd_default_order", strconv.Itoa(c.cinder.ObjectOrder))
	}
	if err != nil {
		conn.Shutdown()
		return nil, fmt.Errorf("read %s: %w", cmp.Or(c.Conf, "/etc/ceph/"+c.ClusterName+".conf"), err)
	}
	return conn, nil
}
