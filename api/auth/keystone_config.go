package auth

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"
)

// KeystoneConfig configures a [Keystone]. Fields without a default are required.
type KeystoneConfig struct {
	AuthURL   string // Keystone's URL, such as https://keystone.example.org:5000/v3
	PublicURL string // URL to tell clients; default AuthURL

	Username      string                 // service account that may validate tokens
	UserDomain    string                 // name of the user's domain
	Project       string                 // project of the service account
	ProjectDomain string                 // name of the project's domain
	Password      func() (string, error) // called at each login, so that the password can change

	// Each id replaces the name above. With the id of a user or a project, its domain is not needed.
	UserID, UserDomainID, ProjectID, ProjectDomainID string

	// CredentialID or CredentialName selects an application credential, whose secret Password
	// then returns. It needs no project, and the user only if it has no id.
	CredentialID, CredentialName string

	Roles map[string][]string // Keystone's roles and the roles they grant here; default KeystoneRoles

	// SystemRoles maps roles on Keystone's system scope to roles here. If it is empty,
	// only tokens with a project are valid: tokens for a domain, for the system or
	// without a scope are not.
	SystemRoles map[string][]string

	// ServiceRoles are the roles in Keystone that make a token that of a service. The default is
	// "service". Letter case counts in none of Keystone's roles.
	ServiceRoles []string

	// EmergencyTokens are valid beside those of Keystone, whether it is up or not. They may be nil.
	EmergencyTokens *Tokens

	TTL  time.Duration // how long to cache an answer; 0 disables the cache
	Size int           // maximum number of cached answers; default 4096
	HTTP *http.Client  // default: a plain client, which uses the proxy of the environment
}

// KeystoneRoles returns the default mapping from Keystone's roles to roles here.
// Keystone does not create the roles that begin with lockstep_.
func KeystoneRoles() map[string][]string {
	return map[string][]string{
		"admin": {RoleAdmin}, "member": {RoleMember}, "reader": {RoleViewer},
		"lockstep_operator": {RoleOperator}, "lockstep_reader": {RoleReader},
	}
}

func (c *KeystoneConfig) complete() error {
	var errs []error
	required := map[string]string{"auth_url": c.AuthURL}
	if c.CredentialID == "" && c.UserID == "" {
		required["username"], required["user_domain"] = c.Username, cmp.Or(c.UserDomainID, c.UserDomain)
	}
	if c.CredentialID == "" && c.CredentialName == "" && c.ProjectID == "" {
		required["project"], required["project_domain"] = c.Project, cmp.Or(c.ProjectDomainID, c.ProjectDomain)
	}

	for field, value := range required {
		if value == "" {
			errs = append(errs, fmt.Errorf("keystone: %s is missing", field))
		}
	}
	if c.Password == nil {
		errs = append(errs, errors.New("keystone: password is missing"))
	}

	if c.PublicURL == "" {
		c.PublicURL = c.AuthURL
	}
	if c.Roles == nil {
		c.Roles = KeystoneRoles()
	}
	c.Roles, c.SystemRoles = inLowerCase(c.Roles), inLowerCase(c.SystemRoles)
	if len(c.ServiceRoles) == 0 {
		c.ServiceRoles = []string{"service"}
	}
	if c.Size == 0 {
		c.Size = maxRecent
	}
	if c.HTTP == nil {
		c.HTTP = &http.Client{}
	}
	return errors.Join(errs...)
}

// inLowerCase returns a mapping of roles with Keystone's names in lower case.
func inLowerCase(roles map[string][]string) map[string][]string {
	lower := make(map[string][]string, len(roles))
	for name, ours := range roles {
		name = strings.ToLower(name)
		lower[name] = append(lower[name], ours...)
	}
	return lower
}

// login returns the request for the service account's token. gophercloud refuses an id
// together with a name.
func (c *KeystoneConfig) login(secret string) gophercloud.AuthOptions {
	o := gophercloud.AuthOptions{IdentityEndpoint: c.AuthURL, AllowReauth: true}

	// Identify the user. The ID of an application credential needs neither a user nor a project.
	switch {
	case c.CredentialID != "":
		o.ApplicationCredentialID, o.ApplicationCredentialSecret = c.CredentialID, secret
		return o
	case c.UserID != "":
		o.UserID = c.UserID
	case c.UserDomainID != "":
		o.Username, o.DomainID = c.Username, c.UserDomainID
	default:
		o.Username, o.DomainName = c.Username, c.UserDomain
	}

	// Choose the project. An application credential already belongs to one.
	switch {
	case c.CredentialName != "":
		o.ApplicationCredentialName, o.ApplicationCredentialSecret = c.CredentialName, secret
		return o
	case c.ProjectID != "":
		o.Scope = &gophercloud.AuthScope{ProjectID: c.ProjectID}
	case c.ProjectDomainID != "":
		o.Scope = &gophercloud.AuthScope{ProjectName: c.Project, DomainID: c.ProjectDomainID}
	default:
		o.Scope = &gophercloud.AuthScope{ProjectName: c.Project, DomainName: c.ProjectDomain}
	}
	o.Password = secret
	return o
}

// account returns what an error calls the service account.
func (c *KeystoneConfig) account() string {
	return cmp.Or(c.CredentialID, c.CredentialName, c.UserID, c.Username)
}
