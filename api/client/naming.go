package client

import (
	"context"
	"net/http"
	"strings"
)

// Naming translates between the IDs of a cluster's sites and their names. Only the primary site can
// have a name that differs from its ID, which is "default". Fields of responses always hold IDs, and
// requests may have either.
type Naming struct {
	PrimaryName string `json:"primary_site_name,omitempty" see:"all"` // empty until an operator has named the site
}

// unnamedPrimary is how a sentence refers to a primary site without a name.
const unnamedPrimary = "the primary site"

// SiteID returns the ID of the site that a user has given by its name or by its ID.
func (n Naming) SiteID(site string) string {
	if site != "" && site == n.PrimaryName {
		return primary
	}
	return site
}

// SiteLabel returns what a user types for a site, as in "fra1" or "default". It is for commands and tables.
// Sites of two clusters are at the same place if their labels are equal, and not "default".
func (n Naming) SiteLabel(id string) string {
	if id == primary && n.PrimaryName != "" {
		return n.PrimaryName
	}
	return id
}

// SiteLabels returns the [Naming.SiteLabel] of each site.
func (n Naming) SiteLabels(ids []string) (labels []string) {
	for _, id := range ids {
		labels = append(labels, n.SiteLabel(id))
	}
	return labels
}

// SiteName returns a site for a sentence, as in "fra1" or "the primary site".
func (n Naming) SiteName(id string) string {
	if label := n.SiteLabel(id); label != primary {
		return label
	}
	return unnamedPrimary
}

// SitePhrase is [Naming.SiteName] with its noun, as in "site fra1" or "the primary site".
func (n Naming) SitePhrase(id string) string {
	name := n.SiteName(id)
	if name == unnamedPrimary || strings.HasPrefix(name, "site-") {
		return name
	}
	return "site " + name
}

// PrimarySite names the primary site of a cluster.
//
//openapi:request primary_site_set
type PrimarySite struct {
	Name string `json:"name" request:"required,minLength=1"` // "default" removes the name
}

// NamePrimary gives the primary site of a cluster a name. The name "default" removes it.
func (c *Client) NamePrimary(ctx context.Context, cluster, name string) (Cluster, error) {
	return ask[Cluster](ctx, c, request{
		method: http.MethodPut, path: "/v1/clusters/" + segment(cluster) + "/primary-site", body: PrimarySite{Name: name},
	})
}
