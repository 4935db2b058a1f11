package file

import (
	"encoding/json"
	"errors"
	"fmt"
)

// siteVersion is the newest version of a site's files that this release reads. A file without
// the field "version" has version 1. A release that changes any file also raises the version
// of the token, which every call reads before it touches the site.
const siteVersion = 1

var errNewer = errors.New("a newer release wrote it: upgrade this node")

// checkVersion returns an error that wraps errNewer if a JSON object has a newer version. It
// leaves damage to the caller, who knows the other fields.
func checkVersion(object []byte) error {
	var marked struct {
		Version int `json:"version"`
	}
	if json.Unmarshal(object, &marked) == nil && marked.Version > siteVersion {
		return fmt.Errorf("version %d, and this release reads up to %d: %w", marked.Version, siteVersion, errNewer)
	}
	return nil
}
