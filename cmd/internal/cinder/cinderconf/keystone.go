package cinderconf

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"strings"
)

// Auth authenticates users at the Keystone that Cinder uses, and has its policy.
type Auth struct {
	Mode            string   `yaml:"mode,omitempty"`
	EmergencyTokens string   `yaml:"emergency_tokens,omitempty"` // set by the caller, not from cinder.conf
	Keystone        Keystone `yaml:"keystone,omitempty"`

	Policies           string   `yaml:"policies,omitempty"`
	PolicyDirs         []string `yaml:"policy_dirs,omitempty"`
	EnforceNewDefaults *bool    `yaml:"enforce_new_defaults,omitempty"`
}

// Keystone is the address of Keystone, and the account with which a node validates tokens.
type Keystone struct {
	AuthURL         string `yaml:"auth_url"`
	PublicURL       string `yaml:"public_url,omitempty"`
	CA              string `yaml:"ca,omitempty"`
	Username        string `yaml:"username,omitempty"`
	UserID          string `yaml:"user_id,omitempty"`
	PasswordFile    string `yaml:"password_file,omitempty"`
	UserDomain      string `yaml:"user_domain,omitempty"`
	UserDomainID    string `yaml:"user_domain_id,omitempty"`
	Project         string `yaml:"project,omitempty"`
	ProjectID       string `yaml:"project_id,omitempty"`
	ProjectDomain   string `yaml:"project_domain,omitempty"`
	ProjectDomainID string `yaml:"project_domain_id,omitempty"`

	CredentialID         string `yaml:"application_credential_id,omitempty"`
	CredentialName       string `yaml:"application_credential_name,omitempty"`
	CredentialSecretFile string `yaml:"application_credential_secret_file,omitempty"`

	ServiceRoles []string `yaml:"service_token_roles,omitempty"`
}

// noPassword fills the file of a password that the operator must supply. The node then refuses
// every user, whereas without a section auth it would let everybody in.
const noPassword = "replace this line by the password or secret of the account at Keystone"

// convertKeystone converts [keystone_authtoken]. It returns nil if that has no usable address.
func (c *converter) convertKeystone() *Auth {
	middleware := c.all.find("keystone_authtoken")
	account := middleware
	if name := c.setting(middleware, "auth_section"); name != "" {
		account = c.all.find(name)
	}

	noAuth := strings.HasPrefix(c.setting(c.all.find(commonSection), "auth_strategy"), "noauth")
	public := c.firstURL(middleware, "www_authenticate_uri", "auth_uri")
	k := Keystone{AuthURL: cmp.Or(c.firstURL(account, "auth_url", "identity_uri"), c.urlFromParts(account), public)}
	if k.AuthURL == "" {
		if !noAuth {
			c.warn("[keystone_authtoken] has no usable auth_url, so the output has no section auth: " +
				"add one, or the node takes everybody for an administrator")
		}
		return nil
	}

	if noAuth {
		c.warn("auth_strategy is noauth, but the output uses the Keystone of [keystone_authtoken]: " +
			"remove the section auth to let everybody in")
	}

	if public != k.AuthURL {
		k.PublicURL = public
	}
	k.CA = cmp.Or(c.setting(middleware, "cafile"), c.setting(account, "cafile"))
	if roles := splitList(c.setting(middleware, "service_token_roles")); len(roles) > 0 {
		k.ServiceRoles = roles
	}

	c.convertAccount(&k, account)
	return &Auth{Mode: "keystone", Keystone: k}
}

// firstURL returns the first URL among some options that a node can use, or "".
func (c *converter) firstURL(s *section, names ...string) string {
	for _, name := range names {
		if text := c.normalizeURL(s.options[name], c.setting(s, name)); text != "" {
			return text
		}
	}
	return ""
}

// normalizeURL returns the URL from an option in the form that a node takes, or "".
func (c *converter) normalizeURL(o *option, text string) string {
	if text == "" {
		return ""
	}
	u, err := url.Parse(text)
	if err != nil || !isUsableURL(u) {
		c.warn("%s is not converted: it gives no URL of the form https://keystone.example.org:5000/v3", o)
		return ""
	}
	base := url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}
	if before, old := strings.CutSuffix(strings.TrimRight(u.Path, "/"), "/v2.0"); old {
		base.Path = before + "/v3"
	}
	if base.String() != text {
		c.warn("%s becomes %s: a node uses version 3, and takes no user or query in the URL", o, &base)
	}
	return base.String()
}

// isUsableURL reports whether a URL is for HTTP or HTTPS, has a host, and has no unresolved reference and no
// stray part of a login.
func isUsableURL(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Host != "" && !strings.ContainsAny(u.Host+u.Path, "$@ ")
}

// urlFromParts returns the URL from the options that came before identity_uri, or "".
func (c *converter) urlFromParts(s *section) string {
	if s.options["auth_url"] != nil || s.options["identity_uri"] != nil || s.options["auth_host"] == nil {
		return ""
	}
	name := strings.Trim(c.setting(s, "auth_host"), "[]")
	host := net.JoinHostPort(name, cmp.Or(c.setting(s, "auth_port"), "35357"))
	u := url.URL{
		Scheme: cmp.Or(c.setting(s, "auth_protocol"), "https"),
		Host:   host,
		Path:   c.setting(s, "auth_admin_prefix"),
	}
	return c.normalizeURL(s.options["auth_host"], u.String())
}

// convertAccount converts the login of the service.
func (c *converter) convertAccount(k *Keystone, s *section) {
	method := c.setting(s, "auth_type", "auth_plugin")
	if method == "" && s.options["application_credential_secret"] != nil && s.options["password"] == nil {
		method = "v3applicationcredential"
	}
	switch method {
	case "", "password", "v2password", "v3password":
		k.PasswordFile = c.accountSecret(s, "keystone-password", "password", "admin_password")
		c.convertUser(k, s)
		c.convertProject(k, s)
	case "v3applicationcredential":
		c.applicationCredential(k, s)
	default:
		c.requireManualAccount(k,
			fmt.Sprintf("the login to Keystone by %.40q is not converted, "+
				"since a node logs in with a password or an application credential", method))
	}
}

// requireManualAccount leaves the account to the operator, and says why.
func (c *converter) requireManualAccount(k *Keystone, why string) {
	k.PasswordFile = c.addSecretFile("keystone-password", noPassword)
	c.warn("%s: set auth.keystone.username and project, and put the password into %s. "+
		"Until then the node refuses every user", why, k.PasswordFile)
}

// accountSecret puts the first of the options into a file, and returns its path.
func (c *converter) accountSecret(s *section, file string, options ...string) string {
	text := strings.TrimRight(c.setting(s, options...), "\n")
	path := c.addSecretFile(file, cmp.Or(text, noPassword))
	if text == "" {
		c.warn("the account at Keystone has no %s: put it into %s. Until then the node refuses every user",
			options[0], path)
	}
	return path
}

// applicationCredential converts such a login. The credential has its own project.
func (c *converter) applicationCredential(k *Keystone, s *section) {
	k.CredentialID = c.setting(s, "application_credential_id")
	k.CredentialName = c.setting(s, "application_credential_name")
	if k.CredentialID == "" && k.CredentialName == "" {
		c.requireManualAccount(k, "the login to Keystone is not converted, "+
			"since it has no application_credential_id or application_credential_name")
		return
	}
	k.CredentialSecretFile = c.accountSecret(s, "keystone-application-credential", "application_credential_secret")
	if k.CredentialID == "" { // a name is unique only for its user
		c.convertUser(k, s)
	}
}

func (c *converter) convertUser(k *Keystone, s *section) {
	k.Username = c.setting(s, "username", "user_name", "user-name", "admin_user")
	k.UserID = c.setting(s, "user_id")
	if k.Username == "" && k.UserID == "" {
		c.warn("the account at Keystone has no username or user_id: set auth.keystone.username")
	}
	k.UserDomain, k.UserDomainID = c.domain(s, "user_domain")
}

func (c *converter) convertProject(k *Keystone, s *section) {
	k.Project = c.setting(s, "project_name", "tenant_name", "tenant-name", "admin_tenant_name")
	k.ProjectID = c.setting(s, "project_id", "tenant_id", "tenant-id")
	if k.Project == "" && k.ProjectID == "" {
		c.warn("the account at Keystone has no project_name or project_id, " +
			"and a node cannot log in with another scope: set auth.keystone.project")
	}
	k.ProjectDomain, k.ProjectDomainID = c.domain(s, "project_domain")
}

// domain returns the domain for a key of auth.keystone. Both results are "" for its default.
func (c *converter) domain(s *section, key string) (name, id string) {
	name = c.setting(s, key+"_name")
	id = c.setting(s, key+"_id")
	if name != "" || id != "" {
		return name, id
	}
	return c.setting(s, "default_domain_name"), c.setting(s, "default_domain_id")
}
