package rbd

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// placeVersion is the newest version of a place that this release reads. A place without the
// field "version" has version 1.
const placeVersion = 1

// place is where the last failover that a site knows of has left a group.
type place struct {
	Version int              `json:"version,omitempty"`
	Site    string           `json:"site"`
	Token   driverhost.Token `json:"token"`            // of that failover
	Images  []string         `json:"images,omitempty"` // whose newest data were at Site then

	// Only the site that the group has left has the following.

	Aside     []string  `json:"aside,omitempty"`    // images with data of their own, which do not follow Site
	Discarded time.Time `json:"discarded,omitzero"` // when such images were last asked to start again
}

// decodePlace refuses a newer place.
func decodePlace(raw []byte) (one place, err error) {
	err = json.Unmarshal(raw, &one)
	if one.Version > placeVersion {
		err = fmt.Errorf("version %d, and this release reads up to %d: a newer release wrote it: upgrade this node", one.Version, placeVersion)
	}
	return one, err
}
