package cinderconf

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"
)

// Auth authenticates users at the Keystone that Cinder uses.
type Auth struct {
	Mode     string   `yaml:"mode"`
	Keystone Keystone `yaml:"keystone"`
}

// Keystone is the address of Keystone, and the account with which a node validates tokens.
type Keystone struct {
	AuthURL       string `yaml:"auth_url"`
	PublicURL     string `yaml:"public_url,omitempty"`
	CA            string `yaml:"ca,omitempty"`
	Username      string `yaml:"username,omitempty"`
	PasswordFile  string `yaml:"password_file"`
	UserDomain    string `yaml:"user_domain,omitempty"`
	Project       string `yaml:"project,omitempty"`
	ProjectDomain string `yaml:"project_domain,omitempty"`
}

// noPassword fills the file of a password that the operator must supply. The node then refuses
// every user, whereas without a section auth it would let everybody in.
const noPassword = "replace this line by the password of the account at Keystone"

// keystone converts [keystone_authtoken]. It returns nil if that has no usable address.
func (c *converter) keystone() *Auth {
	middleware := c.all.find("keystone_authtoken")
	account := middleware
	if name := c.setting(middleware, "auth_section"); name != "" {
		account = c.all.find(name)
	}
	open := strings.HasPrefix(c.setting(c.all.find(commonSection), "auth_strategy"), "noauth")
	public := c.address(middleware, "www_authenticate_uri", "auth_uri")
	k := Keystone{AuthURL: cmp.Or(c.address(account, "auth_url", "identity_uri"), c.addressInParts(account), public)}
	if k.AuthURL == "" {
		if !open {
			c.warn("[keystone_authtoken] has no usable auth_url, so the output has no section auth: add one, or the node takes everybody for an administrator")
		}
		return nil
	}
	if open {
		c.warn("auth_strategy is noauth, but the output uses the Keystone of [keystone_authtoken]: remove the section auth to let everybody in")
	}
	if public != k.AuthURL {
		k.PublicURL = public
	}
	k.CA = cmp.Or(c.setting(middleware, "cafile"), c.setting(account, "cafile"))
	c.account(&k, account)
	return &Auth{Mode: "keystone", Keystone: k}
}

// address returns the first URL of Keystone that a node can use, or "".
func (c *converter) address(s *section, names ...string) string {
	for _, name := range names {
		if text := c.usable(s.options[name], c.setting(s, name)); text != "" {
			return text
		}
	}
	return ""
}

// usable returns the URL from an option in the form that a node takes, or "".
func (c *converter) usable(o *option, text string) string {
	if text == "" {
		return ""
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.ContainsAny(u.Host+u.Path, "$@ ") {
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

// addressInParts returns the URL from the options that came before identity_uri, or "".
func (c *converter) addressInParts(s *section) string {
	if s.options["auth_url"] != nil || s.options["identity_uri"] != nil || s.options["auth_host"] == nil {
		return ""
	}
	host := net.JoinHostPort(strings.Trim(c.setting(s, "auth_host"), "[]"), cmp.Or(c.setting(s, "auth_port"), "35357"))
	u := url.URL{Scheme: cmp.Or(c.setting(s, "auth_protocol"), "https"), Host: host, Path: c.setting(s, "auth_admin_prefix")}
	return c.usable(s.options["auth_host"], u.String())
}

// account converts the login of the service.
func (c *converter) account(k *Keystone, s *section) {
	method := c.setting(s, "auth_type", "auth_plugin")
	if method == "" && s.options["application_credential_secret"] != nil && s.options["password"] == nil {
		method = "v3applicationcredential"
	}
	if !slices.Contains([]string{"", "password", "v2password", "v3password"}, method) {
		k.PasswordFile = c.hide("keystone-password", noPassword)
		c.warn("the login to Keystone by %.40q is not converted, since a node logs in with a password: "+
			"set auth.keystone.username and project, and put the password into %s. Until then the node refuses every user", method, k.PasswordFile)
		return
	}
	password := strings.TrimRight(c.setting(s, "password", "admin_password"), "\n")
	k.PasswordFile = c.hide("keystone-password", cmp.Or(password, noPassword))
	if password == "" {
		c.warn("the account at Keystone has no password: put it into %s. Until then the node refuses every user", k.PasswordFile)
	}
	if k.Username = c.setting(s, "username", "user_name", "user-name", "admin_user"); k.Username == "" {
		c.warn("the account at Keystone has no username, and a node cannot log in by user_id: set auth.keystone.username")
	}
	if k.Project = c.setting(s, "project_name", "tenant_name", "tenant-name", "admin_tenant_name"); k.Project == "" {
		c.warn("the account at Keystone has no project_name, and a node cannot log in by project_id or with another scope: set auth.keystone.project")
	}
	k.UserDomain, k.ProjectDomain = c.domain(s, "user_domain"), c.domain(s, "project_domain")
}

// domain returns the name of the domain for a key of auth.keystone, or "" for its default.
func (c *converter) domain(s *section, key string) string {
	for _, prefix := range []string{key, "default_domain"} {
		if name := c.setting(s, prefix+"_name"); name != "" {
			return name
		}
		switch c.setting(s, prefix+"_id") {
		case "":
		case "default": // Keystone makes this domain itself
			return "Default"
		default:
			c.warn("%s is not converted, since a node knows domains by name: set auth.keystone.%s", s.options[prefix+"_id"], key)
			return ""
		}
	}
	return ""
}
