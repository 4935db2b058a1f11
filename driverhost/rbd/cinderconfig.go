package rbd

import (
	"fmt"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/cinderoptions"
)

// ParseCinderConfig reads the options of a backend that runs rbddriver.py, which are those of Cinder's RBDDriver.
func ParseCinderConfig(options []byte) (Config, error) {
	b, err := cinderoptions.Parse(options)
	if err != nil {
		return Config{}, err
	}
	cfg := Config{
		Sites:                map[string]SiteConfig{},
		Mirroring:            Journal,
		FullCopies:           b.MaxCloneDepth == 0,
		VolumeNameTemplate:   b.VolumeTemplate,
		SnapshotNameTemplate: b.SnapshotTemplate,
		cinder:               &b,
	}

	for id, s := range b.Sites {
		conf := s.Conf
		if conf != "" {
			if conf, err = filepath.Abs(conf); err != nil {
				return Config{}, fmt.Errorf("options: the ceph.conf of site %s: %w", id, err)
			}
		}
		cfg.Sites[id] = SiteConfig{Conf: conf, User: s.User, Pool: b.Pool, SecretUUID: s.SecretUUID, ClusterName: s.Cluster, cinder: &b}
	}
	return cfg, cfg.validate()
}
