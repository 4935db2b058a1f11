package rbd

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// groupLocationVersion is the newest version of a group location that this release reads. One without
// the field "version" has version 1.
const groupLocationVersion = 1

// groupLocation says where a group is active, after the last failover that a site knows of.
type groupLocation struct {
	Version int              `json:"version,omitempty"`
	Site    string           `json:"site"`
	Token   driverhost.Token `json:"token"`            // of that failover
	Images  []string         `json:"images,omitempty"` // whose newest data were at Site then

	// Only the site that the group has left has the following.

	Aside     []string  `json:"aside,omitempty"`    // quarantined images: they have unreplicated writes
	Discarded time.Time `json:"discarded,omitzero"` // when a resync of such images was last requested
}

// decodeGroupLocation refuses a version that is newer than [groupLocationVersion].
func decodeGroupLocation(raw []byte) (one groupLocation, err error) {
	err = json.Unmarshal(raw, &one)
	if one.Version > groupLocationVersion {
		err = fmt.Errorf("version %d, and this release reads up to %d: a newer release wrote it: upgrade this node", one.Version, groupLocationVersion)
	}
	return one, err
}
