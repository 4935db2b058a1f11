package rbd

import (
	"encoding/json"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// recordVersion is the newest version of a site's record that this release reads. A record
// without the field "version" has version 1.
const recordVersion = 1

// siteRecord is what a site remembers about the calls that it has seen.
type siteRecord struct {
	Token driverhost.Token `json:"token"` // the greatest one
	Open  bool             `json:"open"`  // the volumes accept writes at this site
	Since driverhost.Token `json:"since"` // token with which the site was last opened
}

// decodeRecord refuses a newer record. Every change reads the record first, so none replaces it.
func decodeRecord(raw []byte) (r siteRecord, err error) {
	var marked struct {
		Version int `json:"version"`
	}
	if json.Unmarshal(raw, &marked) == nil && marked.Version > recordVersion {
		return r, fmt.Errorf("version %d, and this release reads up to %d: a newer release wrote it: upgrade this node", marked.Version, recordVersion)
	}
	err = json.Unmarshal(raw, &r)
	return r, err
}
