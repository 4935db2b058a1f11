package openrc

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/gophercloud/gophercloud/v2"
)

// byCredential is the auth_type of an application credential.
const byCredential = "v3applicationcredential"

// authType returns how the user logs in. Without auth_type, it goes by the secret that is set, and prefers a password.
func (s *Settings) authType() string {
	switch named := s.value("auth_type", "auth_plugin"); {
	case named != "": //mutant:leftover-password-wins
		return strings.ToLower(named)
	case s.value("password", "passcode") != "":
		return "password"
	case s.value("application_credential_id", "application_credential_name") != "":
		return byCredential
	case s.token() != "":
		return "token"
	}
	return "password"
}

func (s *Settings) token() string { return s.own("token", "auth_token") }

// options returns the request for a token. It holds only the secrets that the auth type needs,
// because gophercloud prefers a password to all others.
func (s *Settings) options() (o gophercloud.AuthOptions, err error) {
	switch kind := s.authType(); kind {
	case byCredential:
		return s.credential() // it has its own scope
	case "password", "v2password", "v3password", "v3multifactor":
		o, err = s.user()
		o.Password = s.value("password")
		o.Passcode = s.value("passcode")
		if err == nil && o.Password == "" && o.Passcode == "" {
			err = s.missing("password")
		}
	case "v3totp":
		o, err = s.user()
		o.Passcode = s.value("passcode")
		if err == nil {
			err = s.need("passcode", o.Passcode)
		}
	case "token", "v2token", "v3token":
		o.TokenID = s.token()
		err = s.need("token", o.TokenID)
	default:
		err = fmt.Errorf("%s is %q: must be password, %s, token, v3totp, v3multifactor, admin_token or none; "+
			"for another type, pass on the token of 'openstack token issue'", s.name("auth_type"), kind, byCredential)
	}
	if err != nil {
		return o, err
	}

	scope, err := s.scope()
	o.Scope = &scope

	// Version 2 of the Identity API reads the tenant instead of the scope.
	o.TenantID = scope.ProjectID
	o.TenantName = scope.ProjectName
	return o, err
}

// need returns an error that names the setting key if its value is empty.
func (s *Settings) need(key, value string) error {
	if value == "" {
		return s.missing(key)
	}
	return nil
}

// credential returns the request for a login by application credential. A credential's name also needs its user.
func (s *Settings) credential() (o gophercloud.AuthOptions, err error) {
	id := s.value("application_credential_id")
	name := s.value("application_credential_name")
	switch {
	case id != "":
		o.ApplicationCredentialID = id
	case name != "":
		o, err = s.user()
		o.ApplicationCredentialName = name
	default:
		err = s.missing("application_credential_id")
	}

	o.ApplicationCredentialSecret = s.value("application_credential_secret")
	if err != nil {
		return o, err
	}
	return o, s.need("application_credential_secret", o.ApplicationCredentialSecret)
}

// user returns a request that identifies the user, either by id or by name and domain.
func (s *Settings) user() (o gophercloud.AuthOptions, err error) {
	o.UserID = s.value("user_id", "userid")
	if o.UserID != "" {
		return o, nil
	}
	o.Username = s.value("username", "user_name")
	o.DomainID, o.DomainName = s.domain("user")
	return o, s.need("username", o.Username)
}

// domain returns either the id or the name of a domain. Owner is "user" or "project".
func (s *Settings) domain(owner string) (id, name string) {
	id = cmp.Or(s.own(owner+"_domain_id"), s.own("domain_id"))
	name = cmp.Or(s.own(owner+"_domain_name"), s.own("domain_name"))
	if id == "" && name == "" {
		id = s.value("default_domain_id", "default_domain")
		name = s.value("default_domain_name")
	}

	if id == "" && name != "" {
		return "", name
	}
	return cmp.Or(id, "default"), ""
}

// scope returns what the token is for. A project wins over the system, as in keystoneauth.
// Without any, Keystone takes the user's default project.
func (s *Settings) scope() (scope gophercloud.AuthScope, err error) {
	id := s.own("project_id", "tenant_id")
	name := s.own("project_name", "tenant_name")
	trust := s.value("trust_id")
	system := s.value("system_scope")

	hasProject := id != "" || name != ""
	switch {
	case trust != "" && hasProject:
		err = fmt.Errorf("%s and a project are both set: a token is for one of them", s.name("trust_id"))
	case id != "":
		scope.ProjectID = id
	case name != "":
		scope.ProjectName = name
		scope.DomainID, scope.DomainName = s.domain("project")
	case trust != "":
		scope.TrustID = trust
	case system == "all":
		scope.System = true
	case system != "":
		err = fmt.Errorf("%s is %q: must be all", s.name("system_scope"), system)
	}
	return scope, err
}

// address returns the URL of Keystone. Its error leaves the value out, which may hold a
// password.
func (s *Settings) address() (string, error) {
	address := strings.ReplaceAll(s.value("auth_url"), "{region_name}", s.value("region_name"))
	if address == "" {
		return "", s.missing("auth_url")
	}
	if strings.HasSuffix(address, "\r") {
		return "", fmt.Errorf("%s ends with a carriage return: save its file with the line ends of Unix", s.name("auth_url"))
	}
	if u, err := url.Parse(address); err != nil || u.Host == "" || !slices.Contains([]string{"http", "https"}, u.Scheme) {
		return "", fmt.Errorf("%s must be a URL such as https://keystone.example.org:5000/v3", s.name("auth_url"))
	}
	return address, nil
}
