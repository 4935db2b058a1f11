package swift

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"
)

// FromCatalog as the URL of a store finds each project's account in Keystone's catalog, as Cinder does by default.
const FromCatalog = "catalog"

// accountInCatalog returns the URL of Swift from the answer to a login, with [Project] in place of the login's project.
func (c *Config) accountInCatalog(answer tokens.CreateResult) (string, error) {
	catalog, errCatalog := answer.ExtractServiceCatalog()
	project, errProject := answer.ExtractProject()
	if errCatalog != nil || errProject != nil || project == nil || project.ID == "" {
		return "", errors.New("the token has no project or no catalog: set swift.url to the URL of the account")
	}

	wanted := cmp.Or(c.Interface, "public")
	var found []string
	for _, service := range catalog.Entries {
		for _, endpoint := range service.Endpoints {
			inRegion := c.Region == "" || c.Region == cmp.Or(endpoint.RegionID, endpoint.Region)
			if service.Type == "object-store" && endpoint.Interface == wanted && inRegion {
				found = append(found, strings.TrimSuffix(endpoint.URL, "/"))
			}
		}
	}
	if len(found) != 1 {
		return "", fmt.Errorf("the catalog has %d %s object-store endpoints: select one with swift.interface and swift.region", len(found), wanted)
	}

	prefix, perProject := strings.CutSuffix(found[0], project.ID)
	switch {
	case !perProject: // the token would select the account, and Cinder's backups would seem to be missing
		return "", errors.New("the catalog's object-store endpoint does not end with the project id: set swift.url to the URL of the account")
	case !strings.HasPrefix(prefix, "https://") && !c.Insecure:
		return "", errors.New("the catalog's object-store endpoint does not use https: choose another swift.interface, or set swift.insecure")
	}
	return prefix + Project, nil
}
